package effect

import (
	"context"
	"path"
	"slices"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// Status returns, by scroll name, the changes that are not in effect: files that a service has not loaded, unbuilt tables, and
// files that their reader ignores. ignored returns the patterns of ignore_checks that hold for a glyph.
func Status(ctx context.Context, w *port.World, snap *state.Snapshot, ignored func(scrolls.Key) []string) map[string][]Finding {
	all := slices.DeleteFunc(decodePending(w, snap.NotInEffect), func(p Pending) bool { return p.isIgnored(ignored(p.Key)) })
	byScroll, findings := map[string][]Pending{}, tableStatus(w, ignored)
	for _, p := range stillPending(ctx, w, all) {
		scroll := p.scroll(w)
		if p.Zone != "" {
			findings[scroll] = append(findings[scroll], p.describeZone(w.Host))
		} else {
			byScroll[scroll] = append(byScroll[scroll], p)
		}
	}
	for scroll, own := range byScroll {
		for _, files := range groupByUnit(own) {
			f := describe(files, "%s has not been %[3]sed since %[2]s changed.")
			f.Fails = slices.ContainsFunc(files, Pending.isCertain)
			instruction, fix := "Run:", f.Fix
			if awaitsTrigger(w, files) {
				instruction, fix = pendingTriggerAdvice, applyCommand(snap, scroll)
			}
			findings[scroll] = append(findings[scroll], f.withFix(w.Host, instruction, fix))
		}
	}
	for _, a := range snap.Applied {
		if found := appliedMistake(w, a); found.isCertain && found.text != "" && !isIgnored(ignored(a.Key), "", a.Resource) {
			reason := w.Host.Secrets.Redact(host.Quoted(a.Resource) + ": " + found.text)
			findings[a.Lineage] = appendNew(findings[a.Lineage], Finding{Key: string(a.Key), Reason: reason, Fails: true})
		}
	}
	return findings
}

// applyCommand returns the command that applies a scroll again. On a host with several, it names the scroll by its path, since
// --name would give that name to the scroll of the current directory.
func applyCommand(snap *state.Snapshot, scroll string) string {
	hasOthers := slices.ContainsFunc(snap.Applied, func(a state.Applied) bool { return a.Lineage != scroll })
	if l := snap.Lineages[scroll]; hasOthers && l != nil && path.IsAbs(l.Source) {
		return host.CommandText([]string{"golem", "apply", l.Source})
	}
	return "golem apply"
}

// appliedMistake returns the reason why the reader of a declared file ignores that file, or a part of it.
func appliedMistake(w *port.World, a state.Applied) mistake {
	if a.Key.Kind() != "file" || (nameRuleOf(a.Resource).reader == "" && !isCrontab(a.Resource)) {
		return mistake{}
	}
	n, err := w.Host.Observe(w.Dirs, a.Resource, 0)
	if err != nil {
		return mistake{} // the check for drift reports the error
	}
	if found := whyIgnored(w.Host, a.Resource, n); found.text != "" {
		return found
	}
	text, _ := contentOf(w.Host, a.Resource, n)
	return mistakeInText(a.Resource, text)
}
