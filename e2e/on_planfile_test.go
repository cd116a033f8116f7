package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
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
	save := func(code int, hosts string) answer {
		t.Helper()
		return o.want(code, hosts, "plan", "--identity", "key.txt", "--var", "v=2", "--out", "site.plan", "site")
	}
	says(t, save(1, "web1,gone").stderr, "nothing was saved")
	if _, err := os.Stat(o.repo + "/site.plan"); err == nil {
		t.Error("a plan without one of its hosts is saved")
	}
	says(t, save(0, three).stdout, "To apply this plan, run: golem --on web1,web2,db1 --state state/planroom.db --root tree apply site.plan")
	saysNot(t, o.read("repo/site.plan"), "the-token")
	o.has(three, "etc/one", absent)

	o.files("key.txt", "somebody else applies it, without the key")
	says(t, o.want(0, "web2", "show", "site.plan").stdout, "+ file:/etc/one")
	says(t, o.there(1, "web1", "apply", o.repo+"/site.plan").stderr, "it has the plans of other hosts hint: name them as for the plan, or some of them: golem --on web1,web2,db1 apply")
	o.logins()
	says(t, o.want(1, "web1,other", "apply", "site.plan").stderr, "it has no plan for other hint: it has plans for web1,web2,db1")
	says(t, o.want(1, "web1", "apply", "--var", "v=3", "site.plan").stderr, "--var is part of the saved plan")
	says(t, o.want(1, "web1", "plan", "--out", "main.hcl").stderr, "something else is there already, and stays")
	whole := o.read("repo/site.plan")
	o.files("short.plan", whole[:len(whole)-9])
	says(t, o.want(1, "web1", "apply", "short.plan").stderr, "read the plan file short.plan: it is cut short")
	if got := o.logins(); got != "" {
		t.Errorf("after a mistake, golem logs in to %s", got)
	}
	o.files("forged.plan", strings.Replace(whole, `"lineage":"one"`, `"lineage":"two"`, 1))
	says(t, o.want(3, "web1", "apply", "forged.plan").stderr, "read the plan file forged.plan: it was changed")

	o.files("site/sent", "edited since")
	says(t, o.want(5, "web1", "apply", "site.plan").stderr, "the saved plan is stale, and nothing was changed: a file of the scroll")
	o.must(os.RemoveAll(o.repo + "/site"))
	says(t, o.want(0, "web1", "apply", "site.plan").stdout, "web1 one@1 done 3") // one host first
	o.write("hosts/db1/tree/etc/one", "by hand\n")
	ended(t, o.want(3, three, "--parallel", "1", "apply", "--json", "site.plan"), "web1=stale web2=settled db1=stale")
	o.has("web1,web2", "etc/one", "2\n")
	o.has("web1,web2", "etc/token", "the-token")
	o.has("web1,web2", "etc/sent", "bytes")
	o.has("db1", "etc/one", "by hand\n")
	if left, _ := filepath.Glob(o.dir + "/cache/golem/*"); len(left) != 1 {
		t.Errorf("beside golem stays more: %v", left)
	}
}

func TestSavedPlansAreRolledOutLikeAnyOther(t *testing.T) {
	t.Parallel()
	o := threeTrees(t)
	o.apply(0, three)
	o.want(2, three, "plan", "--detailed-exitcode", "--var", "v=2", "--out", "../2.plan")
	o.write("hosts/web2/broken", "")
	ended(t, o.want(3, three, "apply", "--batch", "1", "--rollback-all", "--json", "../2.plan"), "web1=rolled_back web2=rolled_back db1=skipped")
	o.has(three, "etc/one", "1\n")

	// A plan that was saved on a host is that host's alone.
	o.there(0, "db1", "plan", "--destroy", "--name", "one", "--out", o.dir+"/own.plan")
	ended(t, o.want(3, "web1,db1", "apply", "--json", "../own.plan"), "web1=stale db1=settled")
	o.has("db1", "etc/one", absent)
}
