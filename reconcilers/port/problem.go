package port

import (
	"fmt"

	"golem/internal/phrases"
	"golem/reconcilers/host/linux"
	"golem/scrolls"
)

// This file collects the reasons for which a kind refuses glyphs.

// Problems lists the problems of one glyph's arguments.
type Problems []scrolls.Problem

// Add appends a problem of the argument attr.
func (l *Problems) Add(attr, summary, detail string) {
	*l = append(*l, scrolls.Problem{Attr: attr, Summary: summary, Detail: detail})
}

// Addf is Add with a format for the detail.
func (l *Problems) Addf(attr, summary, format string, args ...any) {
	l.Add(attr, summary, fmt.Sprintf(format, args...))
}

// MistakesOfAll gives the same problem to each glyph.
func MistakesOfAll(glyphs []*scrolls.Glyph, attr, summary, detail string) (mistakes []Mistake) {
	for _, g := range glyphs {
		mistakes = append(mistakes, Mistake{Glyph: g, Problem: scrolls.Problem{Attr: attr, Summary: summary, Detail: detail}})
	}
	return mistakes
}

// TryForImage ends the refusal of a glyph that needs systemd, in a container without it.
const TryForImage = "To prepare an image for its first boot, add --for-image."

// NeedProc returns an error that stops only one leaf if /proc is missing, as in a bare chroot. job is like "capture a command".
func NeedProc(job string) error {
	if linux.HasProc() {
		return nil
	}
	return &UnavailableError{Err: phrases.WithHint(job+": /proc is not mounted", "mount it in the chroot: mount -t proc proc /proc")}
}

// RemovalOnTree refuses to remove a command, container or the like under --root.
// A tree's journal has those kinds if the tree is the disk of a host that once ran.
func RemovalOnTree(key scrolls.Key) error {
	return phrases.WithHint(fmt.Sprintf("remove %s: %v", key, ErrOnTree), "boot the disk, or drop the glyph's record with golem state forget")
}

// CheckEnsure validates the value of the argument ensure.
func CheckEnsure(a scrolls.Attrs) (problems Problems) {
	if ensure, written := a["ensure"].(string); written && ensure != "present" && ensure != "absent" {
		problems.Addf("ensure", "Invalid value", "%q is not known here. Write \"present\" or \"absent\".", ensure)
	}
	return problems
}
