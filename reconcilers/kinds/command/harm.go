package command

import (
	"fmt"
	"slices"
	"strings"
	"unicode"

	"golem/internal/pattern"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls"
)

// This file decides when a command's new version needs a written `on_change`.

// The lines that end a refusal.
const (
	cureKeep    = `on_change = "keep"    # run it only when a guard asks`
	cureNever   = `on_change = "keep"    # never run this version`
	cureRerun   = `on_change = "rerun"   # run it on the host as it is`
	cureReplace = `on_change = "replace" # undo the old version, then run it`
)

// mayReplace reports whether a command may take an earlier version's place without a refusal.
func (args arguments) mayReplace() bool {
	return args.hasOnChange || args.captures() || len(args.triggeredBy) > 0 || len(args.found) > 0
}

// harmOfNewVersion returns the harm of replacing a version that ran, or nil.
func harmOfNewVersion(w *port.World, old, next *scrolls.Glyph) (*port.Harm, error) {
	was, args := argumentsOf(old.Attrs), argumentsOf(next.Attrs)
	if args.mayReplace() {
		return nil, nil
	}
	h := &port.Harm{Cures: curesOfNewVersion(old, next)}
	if hasUndo(old) && hasSameUndo(old, next) && !doesNothing(was.undo) {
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

// curesOfNewVersion puts "rerun" first for a new secret, which "keep" would never set.
func curesOfNewVersion(old, next *scrolls.Glyph) []string {
	keep := cureKeep
	if !hasGuards(next) {
		keep = cureNever
	}
	if next.IsSensitive("stdin") && argumentsOf(old.Attrs).stdin != argumentsOf(next.Attrs).stdin {
		return []string{cureRerun, keep, cureReplace}
	}
	return []string{keep, cureRerun, cureReplace}
}

// hasSameUndo reports whether two versions undo the same result. Options and quotes do not tell results apart, and neither does
// a secret that has moved to `env`.
func hasSameUndo(old, next *scrolls.Glyph) bool {
	losesSecret := old.IsSensitive("undo") && hasUndo(next) && !next.IsSensitive("undo")
	return losesSecret || slices.Equal(operandsOf(argumentsOf(old.Attrs).undo), operandsOf(argumentsOf(next.Attrs).undo))
}

// bareOption matches an option without a value of its own, and the shell that runs a line.
var bareOption = pattern.Of(`^(-[a-zA-Z]{1,3}|--[a-z-]*|sh)$`)

func operandsOf(argv []string) []string {
	words := strings.FieldsFunc(strings.Join(argv, " "), func(r rune) bool { return unicode.IsSpace(r) || r == '"' || r == '\'' })
	return slices.DeleteFunc(words, bareOption().MatchString)
}

// harmsOfRename implements port.Kind.HarmsOfRename.
func harmsOfRename(old, next *scrolls.Glyph) []port.Harm {
	if argumentsOf(next.Attrs).mayReplace() || !hasUndo(old) || doesNothing(argumentsOf(old.Attrs).undo) {
		return nil
	}
	return []port.Harm{{
		What:  fmt.Sprintf("%s does the same as %s, whose undo (%s) would first destroy their result", next.Key, old.Key, shownArgv(old, "undo")),
		Cures: []string{fmt.Sprintf("moved_from = %q # it only has a new name", old.Key), `on_change = "replace" # undo it, then run it again`},
	}}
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
	if wasOnlyRecorded := v.Old != nil && v.Left.Ran == ""; !wasOnlyRecorded || w.RollsBack || !v.Glyph.IsSensitive("stdin") {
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
