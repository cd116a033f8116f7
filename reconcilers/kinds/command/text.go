package command

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"unicode/utf8"

	"golem/internal/phrases"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls"
)

// maxPhrase is the number of characters that the plan shows of a command line. It only applies to commands with
// `units = true`, where a longer line is probably an inline script.
const maxPhrase = 200

// phrase formats a glyph's command line, user and directory for the plan.
func phrase(g *scrolls.Glyph) string {
	args, text := argumentsOf(g.Attrs), shownArgv(g, "run")
	if actsOnUnits(g) && utf8.RuneCountInString(text) > maxPhrase { // probably an inline script; the plan's list of changed files says more than its text
		text = string([]rune(text)[:maxPhrase]) + "…"
	}
	if args.user != "" && !slices.Contains(g.Secret, "user") {
		text += " as " + args.user
	}
	if args.dir != "" && !slices.Contains(g.Secret, "dir") {
		text += " in " + host.Quoted(args.dir)
	}
	return text
}

// shownArgv formats the command in attr as a shell command line, or returns a placeholder if it is secret.
func shownArgv(g *scrolls.Glyph, attr string) string {
	if slices.Contains(g.Secret, attr) {
		return "a command that is secret"
	}
	return host.CommandText(argumentsOf(g.Attrs).argv(attr))
}

// isDescribed reports whether g has a `description`, which the plan shows in place of the guards.
func isDescribed(g *scrolls.Glyph) bool { return Kind.Description(g) != "" }

// shownAttr returns the plan's name for one of g's attributes.
func shownAttr(g *scrolls.Glyph, attr string) string {
	if isDescribed(g) && (attr == "unless" || attr == "onlyif") {
		return "condition"
	}
	return attr
}

// unsureText says that only the apply can run the guard in attr.
func unsureText(g *scrolls.Glyph, attr string) string {
	const text = "apply decides whether it is needed"
	if isDescribed(g) {
		return text
	}
	return text + ", by running `" + attr + "`"
}

// changedAttrs names the attrs that differ between old and g, as in "its run and its env change"; "" if none does.
func changedAttrs(old, g *scrolls.Glyph, attrs ...string) string {
	var all []string
	for _, attr := range attrs {
		if old != nil && string(host.Encode(old.Attrs[attr])) != string(host.Encode(g.Attrs[attr])) {
			all = append(all, "its "+shownAttr(g, attr))
		}
	}
	all = slices.Compact(all)
	if len(all) == 1 {
		all[0] += " changes"
	} else if len(all) > 1 {
		all[len(all)-1] += " change"
	}
	return phrases.AndList(all)
}

// argumentsText formats a command's arguments, one per line, as input for a diff.
func argumentsText(g *scrolls.Glyph, withGuards bool) string {
	args := argumentsOf(g.Attrs)
	var b strings.Builder
	attrs := []string{"run", "undo", "found"}
	if withGuards {
		attrs = append(attrs, "unless", "onlyif")
	}
	for _, attr := range attrs {
		if argv := args.argv(attr); len(argv) > 0 {
			fmt.Fprintf(&b, "%s: %s\n", attr, host.CommandText(argv))
		}
	}
	for _, attr := range []string{"creates", "user", "dir"} {
		if text := port.Str(g.Attrs, attr); text != "" {
			fmt.Fprintf(&b, "%s: %s\n", attr, host.Quoted(text))
		}
	}
	b.WriteString(stdinText(g))
	for _, name := range slices.Sorted(maps.Keys(args.env)) {
		if name != "GOLEM_TRY_REVISION" { // set by golem try, not by the user
			fmt.Fprintf(&b, "env: %s=%s\n", name, host.Quoted(port.Str(args.env, name)))
		}
	}
	return b.String()
}

// stdinText lists the lines of a command's standard input, for a diff.
func stdinText(g *scrolls.Glyph) string {
	var b strings.Builder
	for line := range strings.Lines(argumentsOf(g.Attrs).stdin) {
		fmt.Fprintf(&b, "stdin: %s\n", strings.TrimSuffix(line, "\n"))
	}
	return b.String()
}

// progressText describes the command line in attr while it runs, or returns "" if g has no description.
// A plan runs guards, too, and must not seem to run the command.
func progressText(g *scrolls.Glyph, attr string) string {
	description := Kind.Description(g)
	switch {
	case description == "" || attr == "run":
		return description
	case attr == "undo":
		return "undo: " + description
	case attr == "found":
		return "looking at the host for: " + description
	}
	return "asking whether it is needed: " + description
}
