package port

import (
	"context"
	"errors"
	"iter"
	"maps"
	"path"
	"slices"
	"testing"

	"golem/reconcilers/host"
	"golem/reconcilers/host/replace"
	"golem/scrolls"
)

// A stub is a package manager that installs some packages, each with a file in /etc and a user of its name.
type stub struct {
	name     string
	installs []string
	err      error
}

var _ PackageManager = stub{}

func (stub) MakerOf(*World, string) (string, error) { return "", nil }
func (s stub) KeyOf(resource string) scrolls.Key    { return scrolls.MakeKey(s.name, resource) }
func (s stub) Pending(*World) []string              { return s.installs }

func (s stub) IsInstalled(_ context.Context, _ *World, resource string) (bool, error) {
	return slices.Contains(s.installs, resource), s.err
}

func (s stub) MayBring(w *World, file string, _ bool) string {
	return s.MayMake(w, nil, path.Base(file))
}

func (s stub) MayMake(_ *World, _ *scrolls.Glyph, account string) string {
	if !slices.Contains(s.installs, account) {
		return ""
	}
	return string(s.KeyOf(account))
}

func (s stub) FilesBefore(*World) iter.Seq2[string, []replace.PathNode] {
	all := map[string][]replace.PathNode{}
	for _, name := range s.installs {
		all[name] = []replace.PathNode{{Path: "/etc/" + name}}
	}
	return maps.All(all)
}

func use(t *testing.T, list ...stub) *World {
	before := registered
	registered = nil
	t.Cleanup(func() {
		registered = before
		Register()
	})
	for _, s := range list {
		Register(func() *ResourceType { return &ResourceType{Name: s.name, Packages: s} })
	}
	return NewWorld(&host.Host{}, nil)
}

func TestQueriesUseTheSecondPackageManagerIfTheFirstIsUnavailable(t *testing.T) {
	w := use(t, stub{name: "first", err: errors.New("not on this host")}, stub{name: "second", installs: []string{"libweb", "web"}})
	w.Needed = func(key string) bool { return key == host.RecordKey("second", "web") }
	w.InForce = func(key scrolls.Key) *scrolls.Glyph { return map[scrolls.Key]*scrolls.Glyph{"second:web": {}}[key] }

	if got, want := PendingPackages(w), []PendingPackage{{Name: "libweb"}, {"web", "second:web"}}; !slices.Equal(got, want) {
		t.Errorf("pending: %v, want %v", got, want)
	}
	if !IsPackageDeclared(w, "web") || IsPackageDeclared(w, "libweb") {
		t.Error("only web is declared")
	}
	for name, want := range map[string]bool{"web": true, "other": false} {
		if got, err := HasPackage(context.Background(), w, name); got != want || err != nil {
			t.Errorf("%s installed: %v, %v", name, got, err)
		}
	}
	if file, user := PackagesThatMayBring(w, "/etc/web", false), PackagesThatMayMake(w, nil, "web"); file != "second:web" || user != "second:web" {
		t.Errorf("the file comes with %q, and the user with %q", file, user)
	}
	if files := maps.Collect(FilesBeforePackages(w)); len(files) != 2 || files["web"][0].Path != "/etc/web" {
		t.Errorf("files before: %v", files)
	}
}

func TestAQueryFailsIfEveryPackageManagerFails(t *testing.T) {
	broken := errors.New("the database is damaged")
	if _, err := HasPackage(context.Background(), use(t, stub{name: "only", err: broken}), "web"); !errors.Is(err, broken) {
		t.Errorf("got %v", err)
	}
}
