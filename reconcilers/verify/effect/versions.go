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

// compareVersions records whether the change that t makes to a file needs no restart, or no load at all.
func (f *Forecast) compareVersions(t *port.Turn) {
	if !t.Acts || !isSettingsTurn(t) {
		return
	}
	file, r := t.Resource, t.Replacement
	if host.HoldsUnits(file) {
		recordHarmless(f.needsNoRestart, file, differOnlyIn(managerSetting(), f.host, r))
	} else if at := slices.IndexFunc(servers.All(), func(s *servers.Server) bool { return hasInDir(s, file) }); at >= 0 {
		comments := comment
		if servers.All()[at].HasSemicolonComments {
			comments = iniComment
		}
		recordHarmless(f.onlyComments, file, differOnlyIn(comments(), f.host, r))
	}
}

var iniComment = pattern.Of(`(?m)^[ \t]*[#;].*\n?`)

// recordHarmless records whether all changes of a file so far are harmless.
func recordHarmless(byFile map[string]bool, file string, isHarmless bool) {
	wasHarmless, isRepeated := byFile[file]
	byFile[file] = (wasHarmless || !isRepeated) && isHarmless
}

// managerSetting matches the lines of a unit file that concern only systemd, and not the running process.
var managerSetting = pattern.Of(`(?m)^(\s*#.*\n)*\s*(\[\w+\]|(Description|Documentation|Wants|Requires|After|Before|PartOf|BindsTo|Conflicts|` +
	`On(Failure|Success)|WantedBy|RequiredBy|(Condition|Assert|StartLimit|Restart|Timeout)\w*|SuccessExitStatus|Kill(Mode|Signal)|` +
	`Memory(Max|High|Low|Min|Limit)|CPU(Quota|Weight)|TasksMax|Exec(Condition|StartPre|StartPost|Reload|Stop|StopPost))\s*=.*)$`)

// differOnlyIn reports whether the two versions of a file differ only in blanks, and in the lines that a pattern matches.
func differOnlyIn(lines *regexp.Regexp, h *host.Host, r *replace.Replacement) bool {
	settings := func(text string) []string { return strings.Fields(lines.ReplaceAllString(text, "")) }
	before, knowsBefore := contentOf(h, r.Path, r.From)
	after, knowsAfter := contentOf(h, r.Path, r.To)
	return knowsBefore && knowsAfter && slices.Equal(settings(before), settings(after))
}
