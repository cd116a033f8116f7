package source

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
)

// floors has golem's rooms from top to bottom. A package belongs to the room with the longest prefix of its path, and imports
// only its own room and lower floors. docs/architecture.md says which room has which job.
var floors = [][]string{
	{"commands"},
	{"apply"},
	{"plan"},
	{"reconcilers/adopt"},
	{"reconcilers"},
	{"reconcilers/backup", "reconcilers/upgrade"},
	{"reconcilers/kinds"},
	{"reconcilers/kit", "reconcilers/data", "reconcilers/verify"},
	{"reconcilers/undo"},
	{"reconcilers/system"},
	{"reconcilers/port"},
	{"reconcilers/host"},
	{"state"},
	{"scrolls"},
	{"internal", "docs"},
}

// kindEdges has every import of a kind by a kind, with its reason. A kind that only needs to ask the system uses a client in
// reconcilers/system instead.
var kindEdges = map[[2]string]string{
	{"file", "access"}:       "a path's mode and ACL are compared without golem's grants, which are added again afterwards",
	{"file", "archive"}:      "a path may lie in a tree that an archive unpacks, or behind one of its links",
	{"container", "compose"}: "a network is free once the run has removed the project that uses it",
	{"mount", "file"}:        "a mount or swap declares its line in /etc/fstab as an edit of that file",
	{"locale", "database"}:   "PostgreSQL cannot open a database without its locale",
	{"repository", "apt"}:    "an apt repository is tested with apt, and changes the versions that apt can plan",
	{"compose", "archive"}:   "a project's source is listed and checked as an archive's",
	{"process", "service"}:   "a process is a unit, so its triggers are those of a service",
}

// roomOf returns a package's room and the index of its floor, which is -1 for a package outside all rooms.
func roomOf(pkg string) (room string, floor int) {
	floor = -1
	for i, rooms := range floors {
		for _, r := range rooms {
			isInside := pkg == "golem/"+r || (r != "reconcilers" && strings.HasPrefix(pkg, "golem/"+r+"/"))
			if isInside && len(r) > len(room) {
				room, floor = r, i
			}
		}
	}
	return room, floor
}

// kindOf returns the folder in reconcilers/kinds that has a package, or "".
func kindOf(pkg string) string {
	rest, isKind := strings.CutPrefix(pkg, "golem/reconcilers/kinds/")
	if !isKind {
		return ""
	}
	kind, _, _ := strings.Cut(rest, "/")
	return kind
}

// whyForbidden returns the reason why a package of the product must not import another, or "".
func whyForbidden(pkg, imported string) string {
	room, floor := roomOf(pkg)
	otherRoom, otherFloor := roomOf(imported)
	kind, otherKind := kindOf(pkg), kindOf(imported)
	switch {
	case otherFloor < 0:
		return "that package is in no room of the product"
	case room != otherRoom && otherFloor <= floor:
		return fmt.Sprintf("the floor of %s is not below that of %s", otherRoom, room)
	case otherKind != "" && !strings.HasPrefix(room, "reconcilers"):
		return "the engine and the commands know no kind: add a field to port.ResourceType"
	case kind != "" && otherKind != "" && kind != otherKind && kindEdges[[2]string{kind, otherKind}] == "":
		return "a kind imports another kind only along kindEdges"
	}
	return ""
}

func TestAPackageImportsOnlyItsRoomAndLowerFloors(t *testing.T) {
	unusedEdges := maps.Clone(kindEdges)
	eachPackage(t, func(p golemPackage) {
		if _, isForTests := mayImport(p.ImportPath); isForTests || p.ImportPath == "golem" {
			return
		}
		if _, floor := roomOf(p.ImportPath); floor < 0 {
			t.Errorf("%s is in no room: docs/architecture.md says where it belongs", p.ImportPath)
		}
		if slices.Contains(strings.Split(p.ImportPath, "/")[2:], "internal") {
			t.Errorf("%s: only the top folder and that of e2e are called internal", p.ImportPath)
		}
		for _, imported := range p.own(p.Imports) {
			delete(unusedEdges, [2]string{kindOf(p.ImportPath), kindOf(imported)})
			if why := whyForbidden(p.ImportPath, imported); why != "" {
				t.Errorf("%s imports %s, but %s", p.ImportPath, imported, why)
			}
		}
	})
	for edge := range unusedEdges {
		t.Errorf("the kind %s does not import the kind %s: remove it from kindEdges", edge[0], edge[1])
	}
}

func TestEachForbiddenImportGetsItsReason(t *testing.T) {
	for _, c := range [][3]string{
		{"reconcilers/host/proc", "reconcilers/system/systemd", "the floor of reconcilers/system is not below that of reconcilers/host"},
		{"reconcilers/kit/place", "reconcilers/verify/checks", "the floor of reconcilers/verify is not below that of reconcilers/kit"},
		{"reconcilers/kinds/git", "reconcilers", "the floor of reconcilers is not below that of reconcilers/kinds"},
		{"apply", "reconcilers/kinds/git", "know no kind"},
		{"reconcilers/kinds/git", "reconcilers/kinds/file/edit", "only along kindEdges"},
		{"plan", "reconcilers/testkit/fake", "in no room"},
	} {
		if got := whyForbidden("golem/"+c[0], "golem/"+c[1]); !strings.Contains(got, c[2]) {
			t.Errorf("%s imports %s: got %q, want %q", c[0], c[1], got, c[2])
		}
	}
}
