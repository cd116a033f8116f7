package effect

import (
	"fmt"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/system/servers"
	"golem/reconcilers/system/systemd"
	"golem/scrolls"
)

// A plan refuses a glyph that it would create or change, if golem is certain that the change would not take effect.

// A fault is a finding together with the change that causes it.
type fault struct {
	change
	finding Finding
	// harm is the finding as one sentence of a refusal. It is "" if golem is in doubt.
	harm string
	cure snippet
}

func findingsOf(faults []fault) (all []Finding) {
	for _, f := range faults {
		all = append(all, f.finding)
	}
	return all
}

// refuse records the harm of a fault, if the fault is certain and its glyph is new or changed.
func (f *Forecast) refuse(found fault) {
	if !f.HasScroll || found.harm == "" || found.cause != byNewGlyph {
		return
	}
	f.harms = append(f.harms, found.asHarm())
}

func (f fault) asHarm() port.Harm {
	subject := f.path
	if f.finding.Unit != "" {
		subject = strings.TrimSuffix(f.finding.Unit, ".service")
	}
	h := port.Harm{Key: f.key, What: f.harm, Cures: []string{f.cure.text}, Exception: "effect:" + subject}
	switch into := f.cure.into; {
	case f.cure.text == "":
		h.Cures, h.Where = nil, "correct that, or take the block out"
	case into == "":
		h.Where = "beside this block"
	case into != f.key:
		h.Where = fmt.Sprintf("in the block %s %q", into.Kind(), into.Parts()[0])
	}
	return h
}

// refuseUnloaded records one harm for each leaf and unit, if the unit will certainly run on without the leaf's files.
func (f *Forecast) refuseUnloaded(w *port.World, pending []Pending) {
	byLeaf := map[string][]Pending{}
	var leaves []string
	for _, p := range pending {
		if leaf := p.change.leaf; p.change.cause == byNewGlyph && f.staysUnloaded(w, p) {
			leaves, byLeaf[leaf] = appendNew(leaves, leaf), append(byLeaf[leaf], p)
		}
	}
	for _, leaf := range leaves {
		for _, files := range groupByUnit(byLeaf[leaf]) {
			f.refuse(unloadedFault(w, files))
		}
	}
}

// staysUnloaded reports whether golem is certain that nothing makes a service load a file which golem writes.
func (f *Forecast) staysUnloaded(w *port.World, p Pending) bool {
	isByCommand := p.change.to == ""
	mayBeLoaded := f.hasTrigger(w, p) || isByCommand
	return p.isCertain() && !mayBeLoaded && !slices.ContainsFunc(f.commands, p.mayBeLoadedBy)
}

// mayBeLoadedBy reports whether a command runs after the file's change, and looks like a reload or names the service.
func (p Pending) mayBeLoadedBy(c command) bool {
	name, _ := splitUnit(p.Unit)
	mayReload := reloadCommand().MatchString(c.line) || slices.Contains(strings.Fields(c.line), name)
	return c.at > p.At && p.Unit != "" && mayReload
}

// hasTrigger reports whether a trigger of this scroll, or of another applied one, may load a file.
func (l *timeline) hasTrigger(w *port.World, p Pending) bool {
	return l.hasUnitTrigger(p) || l.hasCommandTrigger(p) || p.hasAppliedTrigger(w, l.Lineage)
}

// hasUnitTrigger reports whether a written trigger of a file's service covers the file, and would load it.
func (l *timeline) hasUnitTrigger(p Pending) bool {
	return slices.ContainsFunc(l.writtenTriggers, func(t WrittenTrigger) bool { return p.isLoadedBy(t.Trigger, t.Glyph, t.Resource) })
}

// hasCommandTrigger reports whether a file triggers a command, which may load the file in its own way.
func (l *timeline) hasCommandTrigger(p Pending) bool {
	return slices.ContainsFunc(l.writtenTriggers, func(t WrittenTrigger) bool { return t.Action == "run" && t.CoversFile(p.Key, p.Path) })
}

const restartCost = "A restart ends the connections of its clients"

// unloadedFault returns the fault of one leaf's files that one unit or subsystem does not load.
func unloadedFault(w *port.World, files []Pending) fault {
	first, subject := files[0], andMore(host.Quoted(files[0].Path), len(files))
	f := fault{change: first.change, finding: Finding{Unit: first.Unit}}
	f.harm = fmt.Sprintf("%s reads %s only at a %s, and no trigger asks for one", first.Unit, subject, neededAction(files))
	if s := first.commandSubsystem(); s != nil {
		f.harm = fmt.Sprintf("the change of %s takes effect only after %q, and no trigger runs that", subject, s.command)
	}
	if i := slices.IndexFunc(files, func(p Pending) bool { return p.Setting != "" }); i >= 0 {
		f.harm = fmt.Sprintf("%s applies the setting %q only at a restart, and no trigger asks for one. ", first.Unit, files[i].Setting)
		if files[i].BreaksReload {
			f.harm += "A reload would fail, or break the server. "
		}
		if f.harm += restartCost; !files[i].verdict.changes(files[i].Setting) && files[i].BreaksReload {
			f.harm += fmt.Sprintf(`. This run does not change that setting. If an earlier change waits, run "systemctl restart %s" first`, first.Unit)
		}
	} else if slices.ContainsFunc(files, func(p Pending) bool { return p.verdict.Need == servers.MayNeedStart }) {
		f.harm = fmt.Sprintf("%s reads %s, and no trigger asks for a restart. %s %s. If a reload is enough, write reload_on instead",
			first.Unit, subject, whyNotUnasked(files), restartCost)
	} else if systemd.IsSocket(first.Unit) {
		f.harm += ". " + socketRestartCost
	} else if why := whyNotUnasked(files); why != "" {
		if price := first.verdict.price; price != nil && why == price.Sentence() {
			why += price.Advice()
		}
		f.harm += ". " + strings.TrimSuffix(why, ".")
	}
	if i := slices.IndexFunc(files, func(p Pending) bool { return p.verdict.mistake != "" }); i >= 0 {
		f.change, f.harm = files[i].change, files[i].verdict.mistake
		return f
	}
	if needsReboot(files) {
		f.harm = fmt.Sprintf("%s reads %s only at the next boot", first.Unit, subject)
		return f
	}
	g := declaringGlyph(w, first.units())
	if isOfOtherLeaf(g, first.change.leaf) {
		g = nil // several leaves may declare one service, and each leaf then has its own trigger
	}
	f.cure = triggerLines(w, files, g)
	return f
}

func isOfOtherLeaf(g *scrolls.Glyph, leaf string) bool {
	return g != nil && g.Kind == "service" && g.Leaf != leaf
}
