package applytest

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"golem/apply"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/testkit/fake"
	"golem/reconcilers/undo/watch"
	"golem/scrolls"
)

// RunByApt routes a host's commands to a fake dpkg and apt. Every apt-get without -s must set Command.Changes or
// Command.Awaited. Otherwise, if golem were killed, the next run would not wait for that apt-get to release its locks.
func RunByApt(opened *host.Host, m *fake.Machine) {
	opened.Booted = true
	opened.Exec = func(_ context.Context, c host.Command) (host.Output, error) {
		if c.Argv[0] == "apt-get" && !slices.Contains(c.Argv, "-s") && !c.Changes && !c.Awaited {
			return host.Output{}, fmt.Errorf("the next run would not wait for %q", c.Argv)
		}
		var a fake.Answer
		err := watch.RunFake(c, func(announce func(watch.Announcement) error) (err error) {
			m.Announce = func(at, author string, isDir bool) error {
				return announce(watch.Announcement{Path: at, Author: author, IsDir: isDir})
			}
			defer func() { m.Announce = nil }()
			a, err = m.Run(c.Argv, c.Dir)
			return err
		})
		if c.Cage != nil {
			letFilesAge()
		}
		out := host.Output{Stdout: []byte(a.Out), Stderr: []byte(a.Err)}
		if err == nil && a.Code != 0 {
			err = &host.CommandError{Argv: c.Argv, Code: a.Code, Message: a.Err, Err: fmt.Errorf("exit status %d", a.Code)}
		}
		return out, err
	}
}

// letFilesAge sleeps until all existing files have timestamps in the past, so that golem does not attribute them to
// the next command. Only the fake apt is fast enough to need this.
func letFilesAge() {
	for written := time.Now().UnixNano(); watch.Now() <= written; {
		time.Sleep(time.Duration(written - watch.Now()))
	}
}

// A PkgHost is a TempHost with packages.
type PkgHost struct {
	*TempHost
	Machine *fake.Machine
	// Stays are the packages that a plan announced as upgraded dependencies. An undo does not downgrade them.
	Stays map[string]bool
	// Found are the packages that DrawPackages installed before golem's first run.
	Found map[string]bool
	// Needed are the packages that golem installed because an upgraded dependency requires them. An undo keeps the
	// upgrade, so they stay installed.
	Needed map[string]bool
	// Watched makes golem record the changes of maintainer scripts, as on Debian 12 and later.
	Watched bool
}

// NewPkgHost makes a host with an empty package archive.
func NewPkgHost(t Tester) *PkgHost {
	h := &PkgHost{TempHost: NewTempHost(t), Stays: map[string]bool{}, Needed: map[string]bool{}}
	h.Machine = fake.New(h.RootDir)
	must(t, h.Machine.Save())
	h.Arrange = func(opened *host.Host) {
		RunByApt(opened, h.Machine)
		if h.Watched {
			opened.Running = h.Dir + "/journal/planroom.db.running"
			watch.TrustFakes(opened)
			letFilesAge()
		}
	}
	return h
}

// Print returns the fingerprint of packages and files, without the upgraded dependencies that an undo leaves (see Less).
func (h *PkgHost) Print(t Tester) map[string]string {
	prints, err := h.Machine.Print()
	must(t, err)
	return h.Less(prints)
}

// RunChecked applies a scroll, and reports whether golem refused it. The test fails if the run fails, or if a refused
// scroll changed the host.
func (h *PkgHost) RunChecked(t *rapid.T, s *scrolls.Scroll, lineage string) (refused bool) {
	t.Logf("%s: %s", lineage, Describe(s))
	before := h.Print(t)
	report, err := h.Apply(s, lineage)
	switch {
	case errors.As(err, new(*scrolls.Diagnostics)):
		if diff := Compare(before, h.Print(t)); diff != "" {
			t.Fatalf("a refused scroll changed the host: %v\n%s", err, diff)
		}
		return true
	case err != nil:
		t.Fatalf("apply %s: %v", Describe(s), err)
	case report.Partial():
		t.Fatalf("apply %s: %s: %+v\n%s", Describe(s), report.Outcome, Failures(report), h.Told(report))
	}
	t.Logf("%s", h.Told(report))
	h.Note(report)
	h.InForce(t, s, lineage)
	return false
}

// Told formats a run's changes and the fake's commands for the test's log.
func (h *PkgHost) Told(r *apply.Report) string {
	return Changes(r) + "\n" + strings.Join(RunsOf(h.Machine), "\n")
}

// RunsOf lists the commands that a fake ran, without dpkg's options.
func RunsOf(m *fake.Machine) []string {
	var all []string
	for _, argv := range m.Runs {
		all = append(all, strings.Join(slices.DeleteFunc(slices.Clone(argv), func(a string) bool { return strings.HasPrefix(a, "Dpkg::") || a == "-o" }), " "))
	}
	return all
}

// Note records the dependencies that a run upgraded, and the new packages that they require. An undo leaves both, so
// later comparisons of the host ignore them.
func (h *PkgHost) Note(r *apply.Report) {
	for _, c := range r.Plan.Changes() {
		upgrades, _ := port.Fields(c.After)["upgrades"].([]string)
		for _, u := range upgrades {
			id, _, _ := strings.Cut(u, " ")
			h.Stays[id] = true
			h.noteNeeds(id)
		}
	}
}

// noteNeeds adds to Needed a package's transitive dependencies that golem installed.
func (h *PkgHost) noteNeeds(id string) {
	p := h.Machine.Packages[id]
	if p == nil || h.Found == nil {
		return
	}
	names := strings.Fields(p.Depends + " " + p.Recommends)
	for other, q := range h.Machine.Packages {
		if q.Status == "installed" && !h.Found[other] && !h.Needed[other] && (slices.Contains(names, q.Name) || slices.Contains(names, q.Provides)) {
			h.Needed[other] = true
			h.noteNeeds(other)
		}
	}
}

// Less returns a host snapshot without the changes that an undo leaves: the versions and configuration of upgraded
// dependencies, and the new packages that they require.
func (h *PkgHost) Less(prints map[string]string) map[string]string {
	out := map[string]string{}
	for name, text := range prints {
		if h.Needed[strings.TrimPrefix(name, "package ")] || h.Needed[strings.TrimSuffix(strings.TrimPrefix(name, "/etc/"), ".conf")] {
			continue
		}
		if id, ok := strings.CutPrefix(name, "package "); ok && h.Stays[id] && len(strings.Fields(text)) > 2 { // a removed package has no version
			text = strings.Join(slices.Delete(strings.Fields(text), 2, 3), " ")
		}
		if id, ok := strings.CutPrefix(name, "/etc/"); ok && h.Stays[strings.TrimSuffix(id, ".conf")] {
			text = "of what stays"
		}
		out[name] = text
	}
	return out
}

// A PackageDiff says which sorts of packages a later result of Print has installed, and an earlier one has not.
type PackageDiff struct{ Manual, Dependency bool }

// DiffPackages compares two results of Print.
func DiffPackages(was, now map[string]string) (d PackageDiff) {
	for name, text := range now {
		if strings.HasPrefix(name, "package ") && strings.Contains(text, " installed") && !strings.Contains(was[name], " installed") {
			isAuto := strings.HasSuffix(text, " auto")
			d.Manual, d.Dependency = d.Manual || !isAuto, d.Dependency || isAuto
		}
	}
	return d
}

// AptHost returns a host with an apt repository. The trailing arguments name its installed packages, as
// "NAME=VERSION". The suffix "!" marks a package as manually installed.
func AptHost(t *testing.T, archive []*fake.Package, there ...string) *PkgHost {
	t.Helper()
	h := NewPkgHost(t)
	t.Cleanup(h.Remove)
	h.Machine.Archive = archive
	for _, is := range there {
		is, byHand := strings.CutSuffix(is, "!")
		for _, p := range archive {
			if p.Name+"="+p.Version == is {
				h.Machine.Install(p, !byHand)
			}
		}
	}
	must(t, h.Machine.Save())
	return h
}

// Pkg returns a fake package. Each trailing argument sets one field, like "depends libc".
func Pkg(name, version string, more ...string) *fake.Package {
	p := &fake.Package{Name: name, Version: version, Arch: "all"}
	fields := map[string]*string{
		"depends": &p.Depends, "conflicts": &p.Conflicts, "provides": &p.Provides, "replaces": &p.Replaces, "recommends": &p.Recommends,
	}
	for _, m := range more {
		if field, value, _ := strings.Cut(m, " "); fields[field] != nil {
			*fields[field] = value
		}
	}
	return p
}

// WantsOf returns a scroll with an apt glyph for each NAME or NAME=VERSION. A word that ends in a slash begins a new leaf.
func WantsOf(words ...string) *scrolls.Scroll {
	leaf := LeafOf("a")
	leaves := []*scrolls.Leaf{leaf}
	for _, word := range words {
		if path, begins := strings.CutSuffix(word, "/"); begins {
			leaf = LeafOf(path)
			leaves = append(leaves, leaf)
			continue
		}
		name, version, _ := strings.Cut(word, "=")
		attrs := scrolls.Attrs{"name": name, "allow_removal": true, "allow_downgrade": true}
		if version != "" {
			attrs["version"] = version
		}
		g := Glyph("apt", attrs)
		g.Leaf = leaf.Path
		leaf.Glyphs = append(leaf.Glyphs, g)
	}
	return ScrollOf(leaves...)
}
