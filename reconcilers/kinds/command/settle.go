package command

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"golem/reconcilers/host"
	"golem/reconcilers/kit/single"
	"golem/reconcilers/port"
	"golem/reconcilers/system/systemd"
	"golem/reconcilers/undo/capture"
	"golem/reconcilers/undo/changeset"
	"golem/reconcilers/undo/uses"
	"golem/state"
)

// Settle completes a command's plan once the changes before it are planned. It plans the undo of the files that the command's
// earlier runs changed. If `creates`, `unless` or `onlyif` skips the command, it adds to the plan's text that the apply
// will check again, because the preceding changes may alter the result.
func (commands) Settle(ctx context.Context, w *port.World, v view, to target, planned *target) (target, error) {
	declared := len(v.Set) > 0
	isSkippedByGuard := declared && to.Effect == port.EffectRecord && v.Now.Rest != ""
	if isSkippedByGuard && w.AfterChanges {
		to.Verb, to.Reason = "may run", v.Now.Rest+" now; apply asks again, because the changes before it may alter that"
		if !hasUndo(v.Glyph) && !captures(v.Glyph) && !hasCheckpoint(ctx, w, v.Glyph) {
			to.Irreversible = []string{"if it runs then, what it does stays, because it has no undo"}
		}
	}
	if to.Forget || (declared && !to.To.runs) {
		return to, nil
	}
	held, err := heldBy(w, v.Record)
	if err == nil && held == nil && declared {
		err = planOldKeys(w, v, &to)
	}
	if err != nil || (held == nil && to.To.way != restoring) {
		return to, err
	}
	if worked, err := changeset.RPMWorkedSince(w, held.paths()); err != nil {
		return to, err
	} else if worked && to.To.way != restoring {
		return settleAfterRPM(v, to), nil
	}
	removes := !declared || (to.To.way == replacing && !captures(v.Glyph))
	rulesOf := undoRules
	if removes {
		rulesOf = rulesFor
	}
	rules, err := rulesOf(w, v.Resource, held, changeset.Remove)
	if err == nil && held != nil {
		rules.Accounts = &changeset.AccountRules{RunsAgain: declared}
		rules.Packages.Successors, err = findSuccessors(w, held)
	}
	if err != nil {
		return to, err
	}
	promisesData := !removes || !runsOwnUndo(v)
	if planned != nil && planned.To.found != nil && promisesData { // never remove data that the plan promised to keep
		rules.Data = append(rules.Data, planned.To.found.DataPaths()...)
	}
	switch {
	case removes:
		return settleRemoval(ctx, w, v, to, planned, held, rules)
	case !captures(v.Glyph):
		return to, nil
	}
	return settleVersion(ctx, w, v, to, held, rules)
}

// settleRemoval plans the undo of all of a command's recorded changes. It returns the target with a description and warnings.
func settleRemoval(ctx context.Context, w *port.World, v view, to target, planned *target, held *Held, rules changeset.Rules) (_ target, err error) {
	s := &to.To
	if err := s.planRemoval(w, v.Resource, planned, held, rules); err != nil {
		return to, err
	}
	s.found = s.back
	if err := s.back.AddStale(w, held.Regenerated); err != nil {
		return to, err
	}
	wanted := slices.DeleteFunc(reverseActions(held.Units), func(a capture.UnitAction) bool { return a.Do == "stop" && s.packages.keepsUnit(a.Unit) })
	if len(w.TakenBack) == 0 { // only a rollback restarts the units that the command stopped
		wanted = slices.DeleteFunc(wanted, func(a capture.UnitAction) bool { return a.Do == "start" })
		for _, unit := range unitsWith(held.Units, "stop") {
			to.Irreversible = append(slices.Clip(to.Irreversible), unit+" stays stopped; start it yourself if you need it")
		}
	}
	if err := s.planUnits(ctx, w, wanted); err != nil {
		return to, err
	}
	does := port.JoinReasons(packagesText(held, s.packages), filesText(s.back, held))
	if isLive(v.Old) && len(held.paths()) == 0 {
		does = sawNoFile
	}
	remains := s.back.Remains()
	if runsOwnUndo(v) && s.back.DataText() != "" {
		does, remains = besideOwnUndo(held, s)
	} else {
		to.KeptData = s.back.KeptData()
	}
	switch {
	case len(v.Set) > 0:
		to.Reason += ": " + does
	case to.Reason == "":
		to.Reason = does
	default:
		to.Reason += "; then " + does
	}
	if len(s.allStops()) > 0 {
		to.VerboseReason = s.back.MayRemain()
	}
	to.Reason = port.JoinReasons(to.Reason, s.back.PackageNotes())
	inKernel, err := staysInKernel(ctx, w.Host, held.Kernel)
	if err != nil {
		return to, err
	}
	to.Irreversible = slices.Concat(to.Irreversible, remains, inKernel)
	if s.packages != nil {
		to.Irreversible = append(to.Irreversible, s.packages.remains()...)
	} else {
		s.reboot = rebootAdvice(w, held.Packages)
	}
	// The restored files may hold the state of any other resource, like an account. The run must expect such changes.
	to.RunsPrograms = to.RunsPrograms || len(held.Packages) > 0 || w.Applying
	if !w.Applying && len(v.Set) == 0 && !v.Retires {
		s.back.SetPlanned(w, ownerOf(v.Resource))
		systemd.SetPlanned(w, false, s.allStops()...)
	}
	return to, nil
}

// runsOwnUndo reports whether a command has an `undo` program, which runs before golem reverts the recorded files.
func runsOwnUndo(v view) bool { return hasUndo(withOriginal(v.Old, v.Found.Original)) }

// besideOwnUndo returns the plan's text for removing a command that has an `undo` program, if its directories hold application
// data. That program runs first and may delete anything, so the text must not promise that the data stays.
func besideOwnUndo(held *Held, s *State) (does string, remains []string) {
	back, files := s.back, "may remove its recorded files where no data is left"
	if len(back.Paths) > 0 {
		files = port.JoinReasons(filesText(back, held), files)
	}
	remains = []string{"its undo may delete data in " + back.DataText() + "; golem keeps no backup of that"}
	for _, stays := range back.Remains() {
		remains = append(remains, "unless its undo changes that, "+stays)
	}
	return port.JoinReasons(packagesText(held, s.packages), files), remains
}

// planRemoval plans the undo of a command's files and packages. It uses apt if dpkg has run since the command, or if a
// package must stay. During an apply, planned is the change that the user approved; during planning it is nil.
func (s *State) planRemoval(w *port.World, resource string, planned *target, held *Held, rules changeset.Rules) error {
	set, err := withStrays(w, held)
	if err != nil {
		return err
	}
	worked, err := dpkgWorkedSince(w.Host, held)
	if err != nil {
		return err
	}
	u := &packageUndo{stays: map[string]string{}, replaced: map[string]string{}}
	if planned != nil && planned.To.packages != nil { // never remove a package that the plan promised to keep
		maps.Copy(u.stays, planned.To.packages.stays)
	}
	if err := u.decide(w, resource, held); err != nil {
		return err
	}
	s.packages, s.users = nil, u.users
	u.describe(&rules.Packages, held)
	if worked || u.newStays {
		if set, err = u.withPresentFiles(w.Host, set); err != nil {
			return err
		}
		s.packages = u
		u.restrict(&rules, set)
	}
	if s.back, err = changeset.Plan(w, set, rules); err == nil && len(held.Packages) > 0 {
		s.generated = s.back.BackUpGenerated()
	}
	return err
}

// planUnits plans an undo's systemctl calls. It stores the units to stop in s.stops, and those of the given calls that are
// still needed in s.actions.
func (s *State) planUnits(ctx context.Context, w *port.World, actions []capture.UnitAction) (err error) {
	if s.stops, err = s.back.Running(ctx, w); err == nil {
		s.actions, err = planActions(ctx, w, actions, s.stops)
	}
	return err
}

// allStops returns all units that must stop before the undo inspects the files.
func (s *State) allStops() []string { return slices.Concat(s.stops, unitsWith(s.actions, "stop")) }

// settleVersion plans how a captured command treats the files of its previous run: it replaces, keeps or restores them.
func settleVersion(ctx context.Context, w *port.World, v view, to target, held *Held, rules changeset.Rules) (_ target, err error) {
	s := &to.To
	if s.way == replacing {
		s.found, err = changeset.Plan(w, held.paths(), rules)
	} else {
		s.found, err = changeset.FindData(w, held.paths(), rules)
	}
	if err != nil {
		return to, err
	}
	if s.way != restoring {
		if len(s.found.Data) > 0 && s.way == replacing {
			to.Reason += "; its data stays in place: " + s.found.DataText()
		}
		return to, nil
	}
	s.undoes = stepsToUndo(w, v.Resource, v.Now.Ran, v.Glyph)
	if s.back, err = planRestore(w, v, held, s.undoes, s.found); err != nil {
		return to, err
	}
	var since []capture.UnitAction
	var originals capture.Kernel
	for _, step := range s.undoes {
		if err := s.back.AddStale(w, step.Regenerated); err != nil {
			return to, err
		}
		originals = originals.Then(step.Kernel)
		since = composeActions(composeActions(since, stops(step.Stopped)), step.Units)
		s.reboot = cmp.Or(s.reboot, rebootAdvice(w, step.Packages))
	}
	to.Reason = port.JoinReasons(to.Reason, s.back.PackageNotes())
	err = s.planUnits(ctx, w, reverseActions(since))
	if len(s.allStops()) > 0 {
		to.VerboseReason = s.back.MayRemain()
	}
	inKernel, kernelErr := staysInKernel(ctx, w.Host, originals)
	to.KeptData, to.Irreversible = s.back.KeptData(), slices.Concat(s.back.Remains(), inKernel)
	return to, cmp.Or(err, kernelErr)
}

// Prepare completes a planned change with the units to stop and start, and the files to back up.
func (r reconciler) Prepare(ctx context.Context, w *port.World, t *port.Turn) error {
	if t.ByProduct() {
		return nil // a run caused by `triggered_by` is already fully planned
	}
	err := r.Reconciler.Prepare(ctx, w, t)
	work, ok := t.Work.(*single.Work[State])
	if err != nil || !t.Acts || !ok {
		return err
	}
	journalCopyAsRepair(t)
	s := work.Change.To
	if s.harm != nil {
		t.Harms = []port.Harm{*s.harm}
	}
	t.Units, err = markRefusals(ctx, w, slices.Concat(stopEffects(work.Change.Glyph.Key, s.stops), undoEffects(work.Change.Glyph.Key, s.actions)))
	if err != nil {
		return err
	}
	if s.out != nil {
		t.Units = append(t.Units, askedEffects(t.Set[0], s.out.Actions)...)
		t.Touches = append(t.Touches, changeset.Names(s.out.Paths)...)
	}
	for _, name := range slices.Sorted(maps.Keys(s.users)) {
		uses.Warn(t, "The package "+name, s.users[name])
	}
	if key := work.Change.Glyph.Key; s.reboot != "" {
		t.Warnings = append(t.Warnings, port.Warning{Key: key, Message: s.reboot})
		t.Remains = []port.Remain{{Name: string(key), Why: s.reboot}}
		t.Reboot = "the undo of " + string(key) + " replaces programs that are in use"
	}
	switch {
	case s.back != nil:
		t.Displaces, t.BacksUp = s.back.Backups(), slices.Concat(s.back.LostOriginals(), s.back.StaleBackups())
		changeset.RegenerateLast(w, t, s.back.StaleFiles())
	case s.found != nil && (s.way != repairing || isLive(work.Change.Glyph)):
		t.BacksUp = slices.Concat(atRisk(s.found), s.found.StaleBackups())
	}
	if err := announceBackups(w, t, work.Change); err != nil {
		return err
	}
	return foreseeUndo(w, t, work.Change)
}

// atRisk lists the files that golem will back up if a command's new version overwrites them. They are only candidates,
// because the command has not run yet.
func atRisk(found *changeset.Return) []state.Kept {
	const most = 10 // files listed for one data directory
	var all []state.Kept
	count := map[string]int{}
	for _, at := range found.Edited {
		dir := slices.IndexFunc(found.Data, func(d changeset.Data) bool { return host.Beneath(at, d.Path) })
		if dir < 0 {
			all = append(all, state.Kept{Path: at, Reason: "changed since the command ran; saved if the new version overwrites it"})
			continue
		}
		switch data := found.Data[dir].Path; {
		case count[data] < most:
			all = append(all, state.Kept{Path: at, Reason: "data; saved if the new version overwrites it"})
		case count[data] == most:
			all = append(all, state.Kept{Path: data, Reason: "every other file of this data that the new version overwrites"})
		}
		count[found.Data[dir].Path]++
	}
	for _, k := range found.Backups() {
		if !slices.Contains(found.Edited, k.Path) {
			all = append(all, state.Kept{Path: k.Path, Reason: k.Reason})
		}
	}
	return all
}
