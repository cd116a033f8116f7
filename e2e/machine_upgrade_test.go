package e2e

import (
	"fmt"
	"testing"
)

// inVersion returns a package in a version, with a file and a configuration file. Each version of app names the latter anew.
func inVersion(version string, p Package) Package {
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
	undone := func(old, next []Package) func(*testing.T, *Machine) {
		return func(t *testing.T, m *Machine) {
			install := []string{"apt-get", "install", "-qy"}
			for _, p := range old {
				m.Repo(inVersion("1.0", p))
				install = append(install, p.Name)
			}
			m.Must(install...)
			for _, p := range next {
				m.Repo(inVersion("2.0", p))
			}
			found := m.Print()
			m.Declare(unmadeLeaf("false", fmt.Sprintf("apt %q { version = %q }", "app", "2.0")))
			Says(t, m.Golem(3, "apply", "--auto-approve", Site).Stdout, "its changes were undone")
			m.SameButTimes("after the failed leaf", found)
		}
	}
	app, lib := Package{Name: "app"}, Package{Name: "lib"}
	twins := []Package{{Name: "app", Depends: "lib (= 1.0)"}, lib}
	Boot(t).Rules(
		Rule{"ItsScriptFails", undone([]Package{app}, []Package{{Name: "app", Postinst: fails}})},
		Rule{"ItsScriptFailsAfterANewDependencyCame", undone([]Package{app}, []Package{{Name: "app", Depends: "lib", Postinst: fails}, lib})},
		Rule{"TheScriptOfANewDependencyFails", undone([]Package{app}, []Package{{Name: "app", Depends: "lib"}, {Name: "lib", Postinst: fails}})},
		Rule{"TheScriptOfAnUpgradedDependencyFails", undone([]Package{lib}, []Package{{Name: "app", Depends: "lib (>= 2.0)"}, {Name: "lib", Postinst: fails}})},
		Rule{"TheOldVersionNeedsItsOldDependency", undone(twins, []Package{{Name: "app", Depends: "lib (= 2.0)"}, lib})},
		Rule{"ItsScriptFailsAndTheOldVersionNeedsItsOldDependency", undone(twins, []Package{{Name: "app", Depends: "lib (= 2.0)", Postinst: fails}, lib})},
		Rule{"TheNewDependencyBreaksTheOldVersion", undone([]Package{app, lib}, []Package{
			{Name: "app", Depends: "lib (>= 2.0), more"}, {Name: "lib", Depends: "most", Breaks: "app (<< 2.0)"}, {Name: "more"}, {Name: "most"},
		})},
	)
}
