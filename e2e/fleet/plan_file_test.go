package fleet

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
)

func TestAPlanOfSeveralHostsIsSavedHereAndAppliedLater(t *testing.T) {
	t.Parallel()
	o := threeTrees(t)
	secrets, key := sealed(t, "token = \"the-token\"\n")
	o.files("site/main.hcl", oneScroll+`variable "token" {}
file "/etc/token" {
  content = var.token
  mode    = "0600"
}
file "/etc/sent" { source = "sent" }
`, "site/sent", "bytes", "site/s.auto.vars.hcl", secrets, "key.txt", key+"\n")
	save := func(code int, hosts string) harness.Answer {
		t.Helper()
		return o.want(code, hosts, "plan", "--identity", "key.txt", "--var", "v=2", "--out", "site.plan", "site")
	}
	harness.Says(t, save(1, "web1,gone").Stderr, "nothing was saved")
	if _, err := os.Stat(o.repo + "/site.plan"); err == nil {
		t.Error("a plan without one of its hosts is saved")
	}
	harness.Says(t, save(0, three).Stdout, "To apply this plan, run: golem --on web1,web2,db1 --state state/planroom.db --root tree apply site.plan")
	saysNot(t, o.Read("repo/site.plan"), "the-token")
	o.has(three, "etc/one", absent)

	o.files("key.txt", "somebody else applies it, without the key")
	harness.Says(t, o.want(0, "web2", "show", "site.plan").Stdout, "+ file:/etc/one")
	harness.Says(t, o.there(1, "web1", "apply", o.repo+"/site.plan").Stderr, "it has the plans of other hosts hint: name them as for the plan, or some of them: golem --on web1,web2,db1 apply")
	o.logins()
	harness.Says(t, o.want(1, "web1,other", "apply", "site.plan").Stderr, "it has no plan for other hint: it has plans for web1,web2,db1")
	harness.Says(t, o.want(1, "web1", "apply", "--var", "v=3", "site.plan").Stderr, "--var is part of the saved plan")
	harness.Says(t, o.want(1, "web1", "plan", "--out", "main.hcl").Stderr, "something else is there already, and stays")
	whole := o.Read("repo/site.plan")
	o.files("short.plan", whole[:len(whole)-9])
	harness.Says(t, o.want(1, "web1", "apply", "short.plan").Stderr, "read the plan file short.plan: it is cut short")
	if got := o.logins(); got != "" {
		t.Errorf("after a mistake, golem logs in to %s", got)
	}
	o.files("forged.plan", strings.Replace(whole, `"lineage":"one"`, `"lineage":"two"`, 1))
	harness.Says(t, o.want(3, "web1", "apply", "forged.plan").Stderr, "read the plan file forged.plan: it was changed")

	o.files("site/sent", "edited since")
	harness.Says(t, o.want(5, "web1", "apply", "site.plan").Stderr, "the saved plan is stale, and nothing was changed: a file of the scroll")
	o.Must(os.RemoveAll(o.repo + "/site"))
	harness.Says(t, o.want(0, "web1", "apply", "site.plan").Stdout, "web1 one@1 done 3") // one host first
	o.Write("hosts/db1/tree/etc/one", "by hand\n")
	ended(t, o.want(3, three, "--parallel", "1", "apply", "--json", "site.plan"), "web1=stale web2=settled db1=stale")
	o.has("web1,web2", "etc/one", "2\n")
	o.has("web1,web2", "etc/token", "the-token")
	o.has("web1,web2", "etc/sent", "bytes")
	o.has("db1", "etc/one", "by hand\n")
	if left, _ := filepath.Glob(o.Dir + "/cache/golem/*"); len(left) != 1 {
		t.Errorf("beside golem stays more: %v", left)
	}
}

func TestSavedPlansAreRolledOutLikeAnyOther(t *testing.T) {
	t.Parallel()
	o := threeTrees(t)
	o.apply(0, three)
	o.want(2, three, "plan", "--detailed-exitcode", "--var", "v=2", "--out", "../2.plan")
	o.Write("hosts/web2/broken", "")
	ended(t, o.want(3, three, "apply", "--batch", "1", "--rollback-all", "--json", "../2.plan"), "web1=rolled_back web2=rolled_back db1=skipped")
	o.has(three, "etc/one", "1\n")

	// A plan that was saved on a host is that host's alone.
	o.there(0, "db1", "plan", "--destroy", "--name", "one", "--out", o.Dir+"/own.plan")
	ended(t, o.want(3, "web1,db1", "apply", "--json", "../own.plan"), "web1=stale db1=settled")
	o.has("db1", "etc/one", absent)
}
