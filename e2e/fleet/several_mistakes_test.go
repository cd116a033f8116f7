package fleet

import (
	"strings"
	"testing"

	"golem/e2e/internal/harness"
)

func TestAWrongListOfScrollsGetsOneMessageBeforeAnyLogin(t *testing.T) {
	bothWays(t, layered, func(t *testing.T, w way) {
		w.files("twin/main.hcl", `name = "role"`)
		for path, message := range map[string]string{"./twin": `two have the name "role": role, twin`, "./gone": "read scroll gone: no such file"} {
			w.files("golem.hosts.hcl", strings.Replace(listingHosts, "./app", path, 1))
			for _, args := range [][]string{{"plan"}, {"apply", yes}, {"destroy", yes}, {"validate"}} {
				if text := w.run(1, args...); strings.Count(text, message) != 1 || !strings.Contains(text, "hint: ") {
					t.Errorf("golem %s says:\n%s", args[0], text)
				}
			}
		}
		if logins := w.logins(); logins != "" {
			t.Errorf("golem has logged in to %s", logins)
		}
		w.hasLayers("web1", "- - -")
	})
}

func TestAMistakeInALaterScrollLeavesItsHostOut(t *testing.T) {
	o := layered(t)
	o.files("app/typo.hcl", `fiel "/etc/x" {}`)
	a := o.apply(3, "@all")
	t.Log(a.Stdout, a.Stderr)
	harness.SaysAll(t, a.Stdout+a.Stderr, "web1, web2 are left out", "golem skipped common and role, because app failed")
	o.saw("common=1")
}

func TestThePlanAndValidateTellOfAReplacedScrollAndOfGroupsThatDisagree(t *testing.T) {
	bothWays(t, layered, func(t *testing.T, w way) {
		w.files("app/ports.hcl", `variable "ports" {}`, "golem.hosts.hcl", `group "all" { scroll = "./common" }
group "web" {
  scroll = "./app"
  vars   = { ports = [80] }
}
group "mail" { vars = { ports = [25] } }
host "web1" { groups = ["web", "mail"] }
`)
		for _, command := range []string{"plan", "validate"} {
			harness.SaysAll(t, w.run(0, command),
				"Note: on web1, the scroll app of the group web replaces common of the group all. To get both, name them in scrolls",
				"Note: on web1, the groups web and mail give the variable ports different values")
		}
	})
}

func TestAfterAScrollWithAMistakeThePlanBlamesNoLaterOneThatNeedsIt(t *testing.T) {
	bothWays(t, waitingLayers, func(t *testing.T, w way) {
		w.files("common/typo.hcl", `fiel "/etc/x" {}`)
		text := w.run(1, "plan")
		harness.SaysAll(t, text, `There is no kind "fiel"`, "the scroll app is waiting for common and role")
		saysNot(t, text, "Error: Unknown owner")
	})
}

func TestAReportCallsNoScrollWithAMistakeNotReached(t *testing.T) {
	w := way{waitingLayers(t), true}
	for _, c := range []struct{ typo, command, rows string }{
		{"app/typo.hcl", "plan", "web1 common planned 2 - web1 role planned 0 - web1 app failed"},
		{"role/typo.hcl", "apply " + yes, "web1 role@0 failed"},
	} {
		w.files(c.typo, `fiel "/etc/x" {}`)
		w.files("out.json", w.Finish(w.command(strings.Fields(c.command+" --json")...)).Stdout)
		harness.SaysAll(t, w.run(3, "report", "out.json"), c.rows, `There is no kind "fiel"`)
	}
}
