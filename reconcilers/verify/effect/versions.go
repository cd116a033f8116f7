package effect

import (
	"regexp"
	"slices"
	"strings"

	"golem/internal/pattern"
	"golem/reconcilers/host"
	"golem/reconcilers/host/replace"
	"golem/reconcilers/port"
	"golem/reconcilers/system/servers"
)

// This file compares the two versions of a file, to find the action that the change needs.

// compareVersions records whether the change that t makes to a unit's file needs no restart.
func (f *Forecast) compareVersions(t *port.Turn) {
	if t.Acts && isSettingsTurn(t) && host.HoldsUnits(t.Resource) {
		recordHarmless(f.needsNoRestart, t.Resource, f.differOnlyIn(managerSetting(), t.Replacement))
	}
}

// compareComments records whether a planned change of a known server's file concerns only comments.
func (l *timeline) compareComments(server *servers.Server, c change) {
	if l.isRun || server.Settings == "" || c.replacement == nil {
		return
	}
	comments := comment
	if server.HasSemicolonComments {
		comments = iniComment
	}
	recordHarmless(l.onlyComments, c.path, l.differOnlyIn(comments(), c.replacement))
}

var iniComment = pattern.Of(`(?m)^[ \t]*[#;].*\n?`)

// recordHarmless records whether all changes of a file so far are harmless.
func recordHarmless(byFile map[string]bool, file string, isHarmless bool) {
	wasHarmless, isRepeated := byFile[file]
	byFile[file] = (wasHarmless || !isRepeated) && isHarmless
}

// managerSetting matches a unit file's comments, and its lines that concern only systemd, and not the running process.
var managerSetting = pattern.Of(`(?m)^\s*([#;].*|\[\w+\]|(Description|Documentation|Wants|Requires|After|Before|PartOf|BindsTo|Conflicts|` +
	`On(Failure|Success)|WantedBy|RequiredBy|(Condition|Assert|StartLimit|Restart|Timeout)\w*|SuccessExitStatus|Kill(Mode|Signal)|` +
	`Memory(Max|High|Low|Min|Limit)|CPU(Quota|Weight)|TasksMax|Exec(Condition|StartPre|StartPost|Reload|Stop|StopPost))\s*=.*)$`)

// differOnlyIn reports whether the two versions of a file differ only in blanks, and in the lines that a pattern matches.
func (l *timeline) differOnlyIn(lines *regexp.Regexp, r *replace.Replacement) bool {
	settings := func(text string) []string { return strings.Fields(lines.ReplaceAllString(text, "")) }
	before, knowsBefore := l.textOf(r.Path, r.From)
	after, knowsAfter := l.textOf(r.Path, r.To)
	return knowsBefore && knowsAfter && slices.Equal(settings(before), settings(after))
}
