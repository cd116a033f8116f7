package dpkg

import (
	"context"
	"maps"
	"os/exec"
	"slices"
	"testing"

	"golem/reconcilers/host"
)

const sampleStatus = `Package: app
Status: hold ok installed
Priority: optional
Maintainer: nobody
Architecture: all
Version: 1:2.0-1
Provides: web (= 2)
Depends: lib (>= 1) | other
Pre-Depends: dpkg
Recommends: gone
Suggests: doc
Conffiles:
 /etc/app.conf 11
 /etc/app.old 22 obsolete
 /etc/app.dropped 33 remove-on-upgrade
Description: an app
 Version: not this one

Package: dpkg
Protected: yes
Status: install ok installed
Priority: required
Maintainer: nobody
Architecture: amd64
Version: 1.21
Description: dpkg

Package: gone
Status: deinstall ok config-files
Maintainer: nobody
Architecture: amd64
Version: 3
Description: gone

Package: lib
Status: install ok installed
Priority: optional
Maintainer: nobody
Architecture: i386
Version: 1
Description: a library
`

const sampleMarks = `Package: lib
Architecture: i386
Auto-Installed: 1

Package: app
Architecture: amd64
Auto-Installed: 0

Package: gone
Architecture: amd64
Auto-Installed: 1
`

func sampleHost(t *testing.T) *host.Host {
	return hostWith(t, map[string]string{StatusFile: sampleStatus, MarksFile: sampleMarks})
}

func TestTheStatusFileYieldsThePackagesThatHaveFiles(t *testing.T) {
	all := must(ReadInventory(sampleHost(t)))
	equal(t, "versions", all.Versions(), map[string]string{"app": "1:2.0-1", "dpkg": "1.21", "lib": "1"})
	equal(t, "lib is automatic", all["lib"].Auto, true)
	equal(t, "dpkg is essential", all["dpkg"].Essential, true)
	equal(t, "app", *all["app"], Package{
		State: State{Status: Installed, Triple: "hold ok installed", Version: "1:2.0-1", Hold: true},
		Name:  "app", Arch: "all", Priority: "optional", preDepends: 1,
		Provides:   []Relation{{"web", "=", "2"}},
		Depends:    [][]Relation{{{Name: "dpkg"}}, {{"lib", ">=", "1"}, {Name: "other"}}},
		Recommends: [][]Relation{{{Name: "gone"}}},
		Suggests:   [][]Relation{{{Name: "doc"}}},
		Conffiles:  []Conffile{{"/etc/app.conf", "11"}, {"/etc/app.dropped", "33"}},
		Dropped:    []string{"/etc/app.dropped"},
	})
}

func TestDpkgQueryAndTheStatusFileYieldTheSamePackages(t *testing.T) {
	if _, err := exec.LookPath("dpkg-query"); err != nil {
		t.Skip("no dpkg-query here to compare with")
	}
	h := sampleHost(t)
	h.Exec = func(ctx context.Context, c host.Command) (host.Output, error) {
		out, err := exec.CommandContext(ctx, c.Argv[0], append([]string{"--admindir", h.Root + Dir}, c.Argv[1:]...)...).Output()
		return host.Output{Stdout: out}, err
	}
	db := must(NewDatabase(h, must(Query(t.Context(), h))))
	equal(t, "resources", slices.Sorted(maps.Keys(db.Packages)), []string{"app", "dpkg", "gone", "lib:i386"})
	equal(t, "a removed package is automatic", db.State("gone").Auto, false)
	for name, p := range must(ReadInventory(h)) {
		equal(t, name, db.Packages[db.Resource(name, p.Arch)], p)
	}
}

func TestPredictedStatusAndMarksFilesContainThePlannedPackageStates(t *testing.T) {
	h := sampleHost(t)
	db := &Database{Native: "amd64", Packages: map[string]*Package{"lib:i386": {State: State{Auto: true}}}}
	states := map[string]State{
		"app":      InstalledState("1:2.0-1"),
		"dpkg":     InstalledState("1.22"),
		"new":      {Status: Installed, Version: "5", Auto: true, Hold: true},
		"lib:i386": AbsentState(),
	}
	status := must(db.StatusAfter(h, states, func(resource, version string) (string, error) {
		return "Package: " + resource + "\nVersion: " + version + "\n", nil
	}))
	after := must(ReadInventory(hostWith(t, map[string]string{StatusFile: status, MarksFile: db.MarksAfter(states)})))
	equal(t, "changes", Changes(must(ReadInventory(h)), after), []Change{{"dpkg", "1.21", "1.22"}, {"lib", "1", ""}, {"new", "", "5"}})
	for name, p := range after {
		equal(t, name+" has its new state", p.Equal(states[name]), true)
	}
	equal(t, "marks", db.MarksAfter(states), "Package: new\nArchitecture: amd64\nAuto-Installed: 1\n\n")
}
