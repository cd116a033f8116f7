package applytest

import (
	"fmt"
	"maps"
	"slices"

	"pgregory.net/rapid"

	"golem/reconcilers/testkit/fake"
	"golem/scrolls"
)

// habitsOf returns the behaviours that random maintainer scripts may have. With plain, it returns only behaviours whose
// result does not depend on the order of installation.
func habitsOf(plain bool) []fake.Habit {
	all := []fake.Habit{fake.GeneratesConfiguration, fake.PurgesItsDirectory, fake.WritesIndex}
	if plain {
		return all
	}
	return append(all, fake.AddsLine, fake.TidiesLine, fake.AddsUser, fake.Diverts)
}

// DrawHabits draws the script behaviours of one package. At most one of them adds a line to fake.SharedFile.
func DrawHabits(t *rapid.T, from []fake.Habit) []fake.Habit {
	sort := func(h fake.Habit) fake.Habit {
		if h == fake.TidiesLine {
			return fake.AddsLine
		}
		return h
	}
	return rapid.SliceOfNDistinct(rapid.SampledFrom(from), 0, min(4, len(from)), sort).Draw(t, "habits")
}

// drawArchive generates packages with random Depends, Recommends, Provides and Conflicts. If scripted is true, they
// get maintainer scripts. golem can undo those only if it records their changes (PkgHost.Watched).
func drawArchive(t *rapid.T, plain, scripted bool) []*fake.Package {
	var all []*fake.Package
	n := rapid.IntRange(2, 7).Draw(t, "packages")
	for i := range n {
		versions := rapid.IntRange(1, 2).Draw(t, "versions")
		conffile := rapid.Bool().Draw(t, "conffile")
		var habits []fake.Habit
		if scripted {
			habits = DrawHabits(t, habitsOf(plain))
		}
		other := func(what string) string {
			if i == 0 || rapid.IntRange(0, 2).Draw(t, what) == 0 {
				return ""
			}
			return fmt.Sprintf("p%d", rapid.IntRange(0, i-1).Draw(t, what))
		}
		for v := range versions {
			p := &fake.Package{Name: fmt.Sprintf("p%d", i), Version: fmt.Sprintf("%d.0", v+1), Arch: rapid.SampledFrom([]string{"all", "amd64"}).Draw(t, "arch")}
			p.Depends = other("depends")
			if p.Depends != "" {
				switch rapid.IntRange(0, 4).Draw(t, "condition") {
				case 0:
					p.Depends += fmt.Sprintf(" (>= %d.0)", v+1)
				case 1:
					if alt := other("alternative"); alt != "" && !plain {
						p.Depends += " | " + alt
					}
				}
			}
			if rapid.IntRange(0, 3).Draw(t, "recommends") == 0 && n > 1 && !plain {
				if q := rapid.IntRange(0, n-1).Draw(t, "recommended"); q != i {
					p.Recommends = fmt.Sprintf("p%d", q)
				}
			}
			if rapid.IntRange(0, 4).Draw(t, "provides") == 0 && !plain {
				p.Provides = rapid.SampledFrom([]string{"role", "mta"}).Draw(t, "provided")
			}
			if rapid.IntRange(0, 7).Draw(t, "conflicts") == 0 && !plain {
				p.Conflicts = rapid.SampledFrom([]string{"mta", "p1", "p0"}).Draw(t, "conflicted")
				if p.Conflicts == p.Name {
					p.Conflicts = ""
				}
			}
			if conffile {
				p.Conffiles = map[string]string{"/etc/" + p.Name + ".conf": "shipped by " + p.Name + " " + p.Version + "\n"}
			}
			all = append(all, p.With(habits...))
		}
	}
	return all
}

// DrawPackages gives the host a random apt repository and random pre-installed packages.
func (h *PkgHost) DrawPackages(t *rapid.T, plain bool) {
	h.Machine.Archive = drawArchive(t, plain, h.Watched)
	if h.Watched {
		h.InstallBase(t)
	}
	run := func(argv ...string) {
		_, err := h.Machine.Run(argv, "")
		must(t, err)
	}
	for range rapid.IntRange(0, 3).Draw(t, "there") {
		p := rapid.SampledFrom(h.Machine.Archive).Draw(t, "installed")
		run("apt-get", "install", p.Name+"="+p.Version) // an unsatisfiable request just installs nothing
	}
	for _, id := range slices.Sorted(maps.Keys(h.Machine.Packages)) {
		i := h.Machine.Packages[id]
		if i == nil || i.Essential || i.Status != "installed" {
			continue
		}
		switch rapid.IntRange(0, 6).Draw(t, "fate of "+id) {
		case 0:
			run("apt-mark", "hold", id)
		case 1, 2:
			run("apt-mark", "auto", id)
		case 3:
			run("apt-get", "remove", id)
		}
	}
	for _, id := range slices.Sorted(maps.Keys(h.Machine.Packages)) {
		// Purge the leftovers of an older version. Only dpkg can write their recorded checksums, so golem could not restore
		// them, and the result would depend on the scrolls applied in between.
		if i := h.Machine.Packages[id]; plain && i.Status == "config-files" && i.Version != h.Machine.Candidate(id).Version {
			run("apt-get", "purge", id)
		}
	}
	h.Machine.Runs, h.Found = nil, map[string]bool{}
	for id, i := range h.Machine.Packages {
		h.Found[id] = i.Status == "installed"
	}
}

// InstallBase gives the host the files that the scripts of packages share.
func (h *PkgHost) InstallBase(t Tester) {
	h.Machine.Install(fake.Base(), false)
	must(t, h.Machine.Save())
}

// DrawPackageScroll draws a scroll of one to three leaves.
func (h *PkgHost) DrawPackageScroll(t *rapid.T, name string, mine func(i int) bool) *scrolls.Scroll {
	s := &scrolls.Scroll{Name: name, Policies: map[string]scrolls.Policy{}, Dir: "/law"}
	seen := map[scrolls.Key]bool{}
	order := rapid.Permutation([]string{"a", "b", "c"}).Draw(t, "leaf order")
	for i := range rapid.IntRange(1, 3).Draw(t, "leaves") {
		leaf := &scrolls.Leaf{Path: order[i], Policy: scrolls.BuiltinPolicy}
		for range rapid.IntRange(0, 3).Draw(t, "glyphs") {
			g := Glyph("apt", h.drawAttrs(t, mine))
			if seen[g.Key] {
				continue
			}
			seen[g.Key], g.Leaf = true, leaf.Path
			leaf.Glyphs = append(leaf.Glyphs, g)
		}
		s.Leaves = append(s.Leaves, leaf)
	}
	return s
}

func (h *PkgHost) drawAttrs(t *rapid.T, mine func(i int) bool) scrolls.Attrs {
	var names, versions []string
	for _, p := range h.Machine.Archive {
		if mine(int(p.Name[1] - '0')) {
			names, versions = append(names, p.Name), append(versions, p.Version)
		}
		if p.Provides != "" && mine(len(p.Provides)) {
			names, versions = append(names, p.Provides), append(versions, "")
		}
	}
	if len(names) == 0 || rapid.IntRange(0, 19).Draw(t, "unknown") == 0 {
		names, versions = append(names, "nobody-knows"), append(versions, "1.0")
	}
	n := rapid.IntRange(0, len(names)-1).Draw(t, "name")
	if versions[n] == "" {
		return scrolls.Attrs{"name": names[n]}
	}
	a := scrolls.Attrs{"name": names[n]}
	if rapid.IntRange(0, 7).Draw(t, "absent") == 0 {
		a["ensure"] = "absent"
		return a
	}
	switch rapid.IntRange(0, 9).Draw(t, "spelled") { // one draw decides two arguments: an extra draw would invalidate rapid's saved cases
	case 0:
		a["name"] = names[n] + ":amd64"
	case 7, 8, 9:
		a["recommends"] = false
	}
	if rapid.IntRange(0, 2).Draw(t, "pinned") == 0 {
		a["version"] = rapid.SampledFrom([]string{versions[n], versions[n], versions[n][:2] + "*", "2.0"}).Draw(t, "version")
	}
	if rapid.IntRange(0, 3).Draw(t, "held") == 0 {
		a["hold"] = rapid.IntRange(0, 3).Draw(t, "hold") == 0
	}
	a["allow_downgrade"] = rapid.IntRange(0, 3).Draw(t, "downgrade") > 0
	a["allow_removal"] = rapid.IntRange(0, 2).Draw(t, "removal") > 0
	return a
}
