package paths

import (
	"path"
	"slices"
	"strings"

	"golem/internal/traits"
	"golem/reconcilers/host"
	"golem/reconcilers/internal/installed"
	"golem/reconcilers/internal/programs"
	"golem/reconcilers/internal/system/rpm"
	"golem/reconcilers/port"
	"golem/scrolls"
)

// warnOfMissingCron warns if a turn writes a cron job, and the host has no cron to run the job.
func warnOfMissingCron(w *port.World, t *port.Turn) {
	isJob := strings.HasPrefix(path.Dir(t.Resource), "/etc/cron.") && len(t.Set) > 0
	writesFile := t.Acts && t.Replacement != nil && t.Replacement.To.Type == host.File
	if w.Applying || !isJob || !writesFile {
		return
	}
	isDeclared := slices.ContainsFunc(w.Glyphs, func(g *scrolls.Glyph) bool {
		return traits.Of(g.Kind).IsPackage && strings.Contains(string(g.Key), "cron")
	})
	isPlanned := slices.ContainsFunc(installed.Pending(w), func(p installed.Package) bool { return strings.Contains(p.Name, "cron") })
	isMissing := programs.Lacks(w, "cron") && programs.Lacks(w, "crond") && programs.Lacks(w, "crontab")
	if isMissing && !isDeclared && !isPlanned {
		block := `apt "cron"`
		if rpm.Manages(w.Host) {
			block = `dnf "cronie"`
		}
		t.Warnings = append(t.Warnings, port.Warning{Argument: "path", Message: `This host has no cron, so the job never runs. ` +
			"Declare " + block + " {}, or write a process with a schedule instead."})
	}
}
