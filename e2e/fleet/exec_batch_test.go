package fleet

import (
	"strings"
	"testing"

	"golem/e2e/internal/harness"
)

func TestExecStopsAfterAFailedBatch(t *testing.T) {
	t.Parallel()
	o := newOffice(t, "a", "b", "c", "d")
	const failsOnA = `test "$GOLEM_HOST" != a`
	for flags, want := range map[string]string{
		"--parallel 1":                  "a b c d",
		"--batch 1":                     "a",
		"--batch 50% --parallel 1":      "a b",
		"--batch 1 --max-failures 1":    "a b c d",
		"--max-failures 0 --parallel 1": "a",
	} {
		o.want(3, "a,b,c,d", append(strings.Fields("exec "+flags), "--", failsOnA)...)
		if got := o.logins(); got != want {
			t.Errorf("with %s, the command ran on %s, want %s", flags, got, want)
		}
	}
	a := o.want(3, "a,b,c,d", "exec", "--batch", "2", "--", failsOnA)
	harness.Says(t, a.Stdout, "== c, d · skipped Skipped, because a failed: c, d. Not done: 3 of 4 hosts.")
	if got := execHosts(t, o.want(3, "a,b", "exec", "--json", "--batch", "1", "--", failsOnA)); got[1].Outcome != "skipped" {
		t.Errorf("%+v", got)
	}
}

func TestExecObeysNeedsOnlyInBatches(t *testing.T) {
	t.Parallel()
	o := newOffice(t, "web1", "db1")
	o.files("golem.hosts.hcl", "group \"web\" { needs = [\"db\"] }\ngroup \"db\" {}\nhost \"web1\" { groups = [\"web\"] }\nhost \"db1\" { groups = [\"db\"] }\n")
	o.want(0, "web1,db1", "exec", "--batch", "100%", "--", "echo $GOLEM_HOST >>../../order")
	if got := o.Read("order"); got != "db1\nweb1\n" {
		t.Errorf("the order is %q", got)
	}
	harness.Says(t, o.want(3, "web1,db1", "exec", "--max-failures", "5", "--", "false").Stdout, "web1 · skipped")
	harness.Says(t, o.want(3, "web1,db1", "exec", "--", "false").Stdout, "web1, db1 · exit 1")
}
