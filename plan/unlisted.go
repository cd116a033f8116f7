package plan

import (
	"slices"
	"strings"

	"golem/internal/phrases"
	"golem/reconcilers/port"
)

// Without --verbose, a plan only counts the parts of a module that take nothing from the host (docs/design/plans.md).

const (
	maxListedDependencies = 20
	changesPerScreen      = 20
)

// unlistedCounts counts the changes and checks that a plan does not name.
type unlistedCounts struct{ files, recorded, checks int }

// String returns a text like "2 new files and 1 check", or "" if all counts are zero.
func (n unlistedCounts) String() string {
	var parts []string
	if n.files > 0 {
		parts = append(parts, Count(n.files, "new file", "new files"))
	}
	if n.recorded > 0 {
		parts = append(parts, Count(n.recorded, "glyph that is", "glyphs that are")+" already correct")
	}
	if n.checks > 0 {
		parts = append(parts, Count(n.checks, "check", "checks"))
	}
	return phrases.AndList(parts)
}

// notableText names the dependencies that have a role, as in ", among them: grub-pc (boot loader)". It returns "" for none.
func notableText(names []string, roles map[string]string) string {
	var notable []string
	for _, name := range slices.Sorted(slices.Values(names)) {
		if roles[name] != "" {
			notable = append(notable, name+" ("+roles[name]+")")
		}
	}
	if len(notable) == 0 {
		return ""
	}
	return ", among them: " + strings.Join(notable, ", ")
}

func (out *Printer) shortens(leaf LeafView) bool { return leaf.InModule && !out.style.Verbose }

// listedChanges returns the changes of a leaf that the plan names, and counts the others.
func (out *Printer) listedChanges(leaf LeafView) (listed []port.Change, unlisted unlistedCounts) {
	if !out.shortens(leaf) {
		return leaf.Changes, unlisted
	}
	for _, c := range leaf.Changes {
		switch verb := VerbOf(c); {
		case c.Adopts || len(c.Irreversible) > 0:
			listed = append(listed, c)
		case verb == verbRecord:
			unlisted.recorded++
		case verb == "create" && c.Brief && !c.AlwaysNamed:
			unlisted.files++
		case verb == "create" && c.Secret && c.Diff == "": // saves the line that stands for the diff
			c.Secret, c.Reason = false, port.JoinReasons(c.Reason, "secret")
			listed = append(listed, c)
		default:
			listed = append(listed, c)
		}
	}
	return listed, unlisted
}

// listedChecks returns the checks that the plan names, and counts the others in unlisted.
func (out *Printer) listedChecks(v *View, unlisted *unlistedCounts) []CheckView {
	isShortened := map[string]bool{}
	for _, leaf := range v.Leaves {
		isShortened[leaf.Path] = out.shortens(leaf)
	}
	listed := slices.DeleteFunc(slices.Clone(v.Checks), func(c CheckView) bool { return isShortened[c.Leaf] })
	unlisted.checks = len(v.Checks) - len(listed)
	return listed
}

// isLong reports whether the plan needs totals at its end: several leaves change, and those that are listed in full fill
// more than one screen.
func (v *View) isLong(out *Printer) bool {
	leaves, changes := 0, 0
	for _, leaf := range v.Leaves {
		if len(leaf.Changes) > 0 {
			leaves++
		}
		if !out.shortens(leaf) {
			changes += len(leaf.Changes)
		}
	}
	return leaves > 1 && changes > changesPerScreen
}
