package e2e

import (
	"fmt"
	"testing"
)

// inVersion returns a package in a version, with a file and a configuration file. Each version of app names the latter anew.
func inVersion(version string, p tiny) tiny {
	conf := "/etc/" + p.Name
	if p.Name == "app" {
		conf += "-" + version
	}
	p.Version, p.Files, p.Conffiles = version, map[string]string{"/usr/share/" + p.Name: version, conf: version}, []string{conf}
	return p
}

// TestAFailedUpgradeIsUndone: version 1.0 of each package is there, and the leaf that asks for app 2.0 fails.
func TestAFailedUpgradeIsUndone(t *testing.T) {
	t.Parallel()
	const fails = "exit 1\n"
	undone := func(old, next []tiny) func(*testing.T, *machine) {
		return func(t *testing.T, m *machine) {
			install := []string{"apt-get", "install", "-qy"}
			for _, p := range old {
				m.repo(inVersion("1.0", p))
				install = append(install, p.Name)
			}
			m.must(install...)
			for _, p := range next {
				m.repo(inVersion("2.0", p))
			}
			found := m.print()
			m.declare(unmadeLeaf("false", fmt.Sprintf("apt %q { version = %q }", "app", "2.0")))
			says(t, m.golem(3, "apply", "--auto-approve", site).stdout, "its changes were undone")
			m.sameButTimes("after the failed leaf", found)
		}
	}
	app, lib := tiny{Name: "app"}, tiny{Name: "lib"}
	twins := []tiny{{Name: "app", Depends: "lib (= 1.0)"}, lib}
	boot(t).rules(
		rule{"ItsScriptFails", undone([]tiny{app}, []tiny{{Name: "app", Postinst: fails}})},
		rule{"ItsScriptFailsAfterANewDependencyCame", undone([]tiny{app}, []tiny{{Name: "app", Depends: "lib", Postinst: fails}, lib})},
		rule{"TheScriptOfANewDependencyFails", undone([]tiny{app}, []tiny{{Name: "app", Depends: "lib"}, {Name: "lib", Postinst: fails}})},
		rule{"TheScriptOfAnUpgradedDependencyFails", undone([]tiny{lib}, []tiny{{Name: "app", Depends: "lib (>= 2.0)"}, {Name: "lib", Postinst: fails}})},
		rule{"TheOldVersionNeedsItsOldDependency", undone(twins, []tiny{{Name: "app", Depends: "lib (= 2.0)"}, lib})},
		rule{"ItsScriptFailsAndTheOldVersionNeedsItsOldDependency", undone(twins, []tiny{{Name: "app", Depends: "lib (= 2.0)", Postinst: fails}, lib})},
		rule{"TheNewDependencyBreaksTheOldVersion", undone([]tiny{app, lib}, []tiny{
			{Name: "app", Depends: "lib (>= 2.0), more"}, {Name: "lib", Depends: "most", Breaks: "app (<< 2.0)"}, {Name: "more"}, {Name: "most"},
		})},
	)
}
