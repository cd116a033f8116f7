package command

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"golem/internal/pattern"
	"golem/reconcilers/host"
	"golem/reconcilers/host/shell"
	"golem/reconcilers/port"
	"golem/reconcilers/port/triggers"
	"golem/scrolls"
	"golem/state"
)

// settingsKey matches the paths, keys and patterns of files in /etc, and of the base system's settings elsewhere.
var settingsKey = pattern.Of(`^fstab:|^/etc$|^/var/spool/cron$|^((file|directory|link|line|region|entry|archive|git|\*):)?(/etc/|` +
	`/usr(/local)?/share/ca-certificates(/|$)|/var/spool/cron/|` +
	`(/run|/lib|/usr(/local)?/lib)/(netplan|sysctl\.d|tmpfiles\.d|systemd/network|systemd/\w+\.conf\.d)(/|$))`)

// IsHandler reports whether g is a command that only loads settings, like `netplan apply`. A rollback that removes such
// a command runs it once more, on the restored files.
func IsHandler(g *scrolls.Glyph) bool {
	if g.Kind != Sort {
		return false
	}
	args := argumentsOf(g.Attrs)
	hasOwnUndo := len(args.undo) > 0 || args.captures()
	runsOnce := args.creates != "" || len(args.unless) > 0 || args.neverRetries
	isOtherKey := func(key string) bool { return !settingsKey().MatchString(key) }
	watchesOnlySettings := len(args.triggeredBy) > 0 && !slices.ContainsFunc(args.triggeredBy, isOtherKey)
	return watchesOnlySettings && !hasOwnUndo && !runsOnce
}

// Line returns a shell line that runs a command as golem does. For a command with a secret or with input, it returns a
// description in parentheses.
func Line(g *scrolls.Glyph) string {
	args := argumentsOf(g.Attrs)
	if port.Secret(g) || args.hasStdin {
		return "(the command as the scroll had it)"
	}
	var prefix []string
	if args.dir != "" {
		prefix = append(prefix, "-C", args.dir)
	}
	for _, name := range slices.Sorted(maps.Keys(args.env)) {
		prefix = append(prefix, name+"="+port.Str(args.env, name))
	}
	if len(prefix) > 0 {
		prefix = slices.Insert(prefix, 0, "env")
	}
	if args.user != "" {
		prefix = slices.Insert(prefix, 0, "runuser", "-u", args.user, "--")
	}
	words := slices.Concat(prefix, args.run)
	for i, word := range words {
		if !plainWord().MatchString(word) {
			words[i] = shell.Quote(word)
		}
	}
	return strings.Join(words, " ")
}

// plainWord matches a word that a shell takes literally.
var plainWord = pattern.Of(`^[\w@%+=:,./-]+$`)

// WhyRollbackLeaves explains why a rollback of the planned changes cannot undo the new command g. It returns "" if the
// rollback can, or if g is no command.
func WhyRollbackLeaves(ctx context.Context, w *port.World, g *scrolls.Glyph, changes []*port.Turn) string {
	switch {
	case g.Kind != Sort || hasUndo(g) || captures(g):
		return ""
	case !IsHandler(g):
		return "it has no undo"
	case missing(ctx, w, g, "run") != nil:
		return "its program, directory or user goes with the rollback"
	}
	args, why := argumentsOf(g.Attrs), "it has no undo, and none of its files changes"
	for _, t := range changes {
		isNewFile := t.Replacement != nil && t.Replacement.From.Type == host.Absent
		if isNewFile && slices.Contains(args.run, t.Resource) {
			return fmt.Sprintf("it needs %s, which goes with the rollback", host.Quoted(t.Resource))
		}
		if slices.ContainsFunc(t.Step.Glyphs, func(part state.StepGlyph) bool { return triggers.OfCommand(g).IsFiredBy(t.Step, part) }) {
			why = ""
		}
	}
	return why
}
