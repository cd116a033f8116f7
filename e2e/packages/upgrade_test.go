package packages

import (
	"fmt"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// inVersion returns a package in a version, with a file and a configuration file. Each version of app names the latter anew.
func inVersion(version string, p machine.Package) machine.Package {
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
	undone := func(old, next []machine.Package) func(*testing.T, *machine.Machine) {
		return func(t *testing.T, m *machine.Machine) {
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
			harness.Says(t, m.Golem(3, "apply", "--auto-approve", machine.Site).Stdout, "its changes were undone")
			m.SameButTimes("after the failed leaf", found)
		}
	}
	app, lib := machine.Package{Name: "app"}, machine.Package{Name: "lib"}
	twins := []machine.Package{{Name: "app", Depends: "lib (= 1.0)"}, lib}
	machine.Boot(t).Rules(
		machine.Rule{Name: "ItsScriptFails", Test: undone([]machine.Package{app}, []machine.Package{{Name: "app", Postinst: fails}})},
		machine.Rule{Name: "ItsScriptFailsAfterANewDependencyCame", Test: undone([]machine.Package{app}, []machine.Package{{Name: "app", Depends: "lib", Postinst: fails}, lib})},
		machine.Rule{Name: "TheScriptOfANewDependencyFails", Test: undone([]machine.Package{app}, []machine.Package{{Name: "app", Depends: "lib"}, {Name: "lib", Postinst: fails}})},
		machine.Rule{Name: "TheScriptOfAnUpgradedDependencyFails", Test: undone([]machine.Package{lib}, []machine.Package{{Name: "app", Depends: "lib (>= 2.0)"}, {Name: "lib", Postinst: fails}})},
		machine.Rule{Name: "TheOldVersionNeedsItsOldDependency", Test: undone(twins, []machine.Package{{Name: "app", Depends: "lib (= 2.0)"}, lib})},
		machine.Rule{Name: "ItsScriptFailsAndTheOldVersionNeedsItsOldDependency", Test: undone(twins, []machine.Package{{Name: "app", Depends: "lib (= 2.0)", Postinst: fails}, lib})},
		machine.Rule{Name: "TheNewDependencyBreaksTheOldVersion", Test: undone([]machine.Package{app, lib}, []machine.Package{
			{Name: "app", Depends: "lib (>= 2.0), more"}, {Name: "lib", Depends: "most", Breaks: "app (<< 2.0)"}, {Name: "more"}, {Name: "most"},
		})},
	)
}
