package file

import (
	"path"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/kit/programs"
	"golem/reconcilers/port"
	"golem/reconcilers/system/rpm"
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
		return port.TraitsOf(g.Kind).IsPackage && strings.Contains(string(g.Key), "cron")
	})
	isPlanned := slices.ContainsFunc(port.PendingPackages(w), func(p port.PendingPackage) bool { return strings.Contains(p.Name, "cron") })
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
