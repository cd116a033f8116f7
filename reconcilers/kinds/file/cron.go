package file

import (
	"path"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/kit/programs"
	"golem/reconcilers/port"
	"golem/reconcilers/system/configtest"
	"golem/reconcilers/system/rpm"
	"golem/scrolls"
)

// missingCronHarms returns the harm of a turn that writes a cron job, if the host has no cron to run the job.
func missingCronHarms(w *port.World, t *port.Turn) []port.Harm {
	writesFile := t.Acts && t.Replacement != nil && t.Replacement.To.Type == host.File
	if !writesFile || !strings.HasPrefix(path.Dir(t.Resource), "/etc/cron.") {
		return nil
	}
	isDeclared := slices.ContainsFunc(w.Glyphs, func(g *scrolls.Glyph) bool {
		return port.TraitsOf(g.Kind).IsPackage && strings.Contains(string(g.Key), "cron") && !port.Absent(g.Attrs)
	})
	isPlanned := slices.ContainsFunc(port.PendingPackages(w), func(p port.PendingPackage) bool { return strings.Contains(p.Name, "cron") })
	hasProgram := slices.ContainsFunc([]string{"cron", "crond", "crontab", "anacron"}, func(name string) bool { return !programs.Lacks(w, name) })
	hasJob := false
	for range configtest.CronJobs(port.PlannedFiles{World: w}.Read(t.Resource)) {
		hasJob = true
	}
	getsCron := hasProgram || isDeclared || isPlanned
	if getsCron || !hasJob {
		return nil
	}
	block := `apt "cron" {}`
	if rpm.Manages(w.Host) {
		block = `dnf "cronie" {}`
	}
	isAlreadyThere := t.Replacement.From.Type == host.File // packages ship jobs that only a host with cron needs
	return []port.Harm{{
		Argument: "path", What: "this host has no cron, so the job never runs", IsDoubtful: isAlreadyThere || w.CommandMentions(" cron"),
		Cures: []string{block}, Where: "beside this block, or declare a process with a schedule instead",
	}}
}
