package command

import (
	"slices"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls"
)

// This file decides when a command's new version needs a written `on_change`.

// The lines that end a refusal.
const (
	cureKeep    = `on_change = "keep"    # run it only when a guard asks`
	cureRerun   = `on_change = "rerun"   # run it on the host as it is`
	cureReplace = `on_change = "replace" # undo the old version, then run it`
)

// harmOfNewVersion returns the harm of replacing a version that ran, or nil.
func harmOfNewVersion(w *port.World, old, next *scrolls.Glyph) (*port.Harm, error) {
	was, args := argumentsOf(old.Attrs), argumentsOf(next.Attrs)
	if args.hasOnChange || args.captures() || len(args.triggeredBy) > 0 || len(args.found) > 0 {
		return nil, nil
	}
	h := &port.Harm{Cures: []string{cureKeep, cureRerun, cureReplace}}
	if hasUndo(old) && slices.Equal(was.undo, args.undo) && !doesNothing(was.undo) {
		h.What = "its new version would first run the undo (" + shownArgv(old, "undo") + "), which may destroy the old version's result"
		return h, nil
	}
	if args.creates == "" || args.creates != was.creates {
		return nil, nil
	}
	if there, err := exists(w.Host, args.creates); err != nil || !there {
		return nil, err
	}
	h.What = "its new version would run although " + shownCreates(next) + " exists, and may overwrite it"
	return h, nil
}

// doesNothing reports whether a command line only succeeds.
func doesNothing(argv []string) bool {
	if len(argv) == 3 && argv[0] == "sh" && argv[1] == "-c" {
		argv = argv[2:]
	}
	return len(argv) == 1 && slices.Contains([]string{"true", "/bin/true", "/usr/bin/true", ":"}, argv[0])
}

func shownCreates(g *scrolls.Glyph) string {
	return port.ArgText(g, "creates", host.Quoted(argumentsOf(g.Attrs).creates))
}

// hasNewSecretInput reports whether a command that golem never ran gets another secret in `stdin`. Its guards do not see that
// input, so their answer would leave the old secret valid.
func hasNewSecretInput(w *port.World, v view) bool {
	if v.Old == nil || v.Left.Ran != "" || w.RollsBack || !v.Glyph.IsSensitive("stdin") {
		return false
	}
	args := argumentsOf(v.Glyph.Attrs)
	return args.stdin != argumentsOf(v.Old.Attrs).stdin && len(args.triggeredBy) == 0 && args.onChange != onChangeKeep
}

// overruleGuards lets a command run for a new secret in `stdin`. It needs a written `on_change`, unless golem can undo it exactly.
func overruleGuards(v view, to *target) {
	g := v.Glyph
	to.AddNote("its guards cannot see the new stdin")
	to.To.isOverFound = true
	if v.Found.Done != "" {
		to.Found.Done = runID(g)
	}
	if !captures(g) && !argumentsOf(g.Attrs).hasOnChange {
		to.To.harm = &port.Harm{
			Argument: "stdin", Cures: []string{cureRerun, cureKeep},
			What: "its guards would skip the new secret in stdin, so that the old secret stays valid",
		}
	}
}
