package file

import (
	"fmt"
	"slices"

	"golem/reconcilers/host"
	"golem/reconcilers/kinds/file/edit"
	"golem/reconcilers/port"
	"golem/scrolls"
)

// describeInstallers adds a remark to the plan if the path is missing now, but a package may install it earlier in the
// run. An edit would then change the package's file, and a declared file or directory would keep the package's mode.
// Which package that is, is a guess, so only --verbose names it.
func describeInstallers(w *port.World, t *port.Turn) {
	if w.Applying || t.Replacement == nil || t.Replacement.From.Type != host.Absent {
		return
	}
	for _, g := range t.Set {
		if edits(g) && !edit.OnlyRemoves(g) {
			continue // skip the search below: a file may have thousands of edits
		}
		c := changeOf(t, g.Key)
		if (edits(g) || isNothing(g)) && c != nil {
			if who := port.PackagesThatMayBring(w, t.Resource, true); who != "" {
				c.AddNote("removed if a package installs it")
				addGuess(c, who+mayBring)
			}
			continue
		}
		if hasMode(g) || c == nil {
			continue
		}
		usual := map[*port.Kind]int{&FileKind: usualMode(t.Set), &DirectoryKind: host.DefaultDirMode}[kindOf(g)]
		if who := port.PackagesThatMayBring(w, t.Resource, true); who != "" && usual != 0 {
			addGuess(c, fmt.Sprintf("mode %04o, or as %s brings it", usual, who))
		}
	}
	if who := port.PackagesThatMayBring(w, t.Resource, false); who != "" {
		for i := range t.Changes {
			if c := &t.Changes[i]; c.CreatesFile {
				c.SetCause(c.Cause + " if it is still missing")
				addGuess(c, who+mayBring)
			}
		}
		for _, g := range t.Set {
			if kindOf(g) != &partOfFile || isInitial(g.Attrs) || t.Awaits {
				continue
			}
			if c := changeOf(t, g.Key); c != nil {
				c.AddNote("original known during the run")
				addGuess(c, who+mayBring)
			}
		}
	}
}

const mayBring = " may bring the file"

// addGuess adds a remark that only --verbose and JSON show.
func addGuess(c *port.Change, guess string) {
	c.VerboseReason = port.JoinReasons(c.VerboseReason, guess)
}

// changeOf returns the plan's entry for the glyph with this key, or nil.
func changeOf(t *port.Turn, key scrolls.Key) *port.Change {
	if i := slices.IndexFunc(t.Changes, func(c port.Change) bool { return c.Key == key }); i >= 0 {
		return &t.Changes[i]
	}
	return nil
}
