package process

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"path"
	"slices"

	"golem/internal/pattern"
	"golem/reconcilers/host"
	"golem/reconcilers/host/replace"
	"golem/reconcilers/kit/place"
	"golem/reconcilers/kit/programs"
	"golem/reconcilers/kit/single"
	"golem/reconcilers/port"
	"golem/reconcilers/system/passwd"
	"golem/reconcilers/system/systemd"
	"golem/state"
)

// A turn holds the planned change of one process. Its States before and after the change both point to it.
type turn struct {
	name          string
	want, old     plan     // the new and the previous declaration; each may be empty
	left          State    // the state after golem's last apply
	marked        []string // if the journal does not know the process: its paths, found by the "Made by golem" line
	before, after State
	replacements  []*replace.Replacement // the changes of paths, in order
	restart       string                 // the unit to restart; "" for none
	displaced     []state.Kept
	movesSettings bool // an older golem wrote settings of [Unit] into [Service], and this change moves them
	warnings      []port.Warning
}

// decide computes the target state and the file changes: first the writes in order, then the removals in reverse order.
func (t *turn) decide() {
	t.after = State{Active: maps.Clone(t.before.Active), Paths: slices.Clone(t.before.Paths), turn: t}
	if len(t.want.paths) > 0 {
		t.after.shown = t.view()
	}
	var gone []*replace.Replacement
	for i := range t.after.Paths {
		p := &t.after.Paths[i]
		now, stamp := p.Node, p.Path == stampOf(t.name)
		want, wanted := t.want.paths[p.Path]
		if !wanted {
			want = host.Nothing()
		}
		if host.Differs(now, want) == "" || (stamp && t.want.timed) {
			continue
		}
		p.Node, p.Temp = want, replace.TempName()
		shift := &replace.Replacement{Path: p.Path, From: now, To: want, Temp: p.Temp}
		if wanted {
			t.replacements = append(t.replacements, shift)
		} else {
			gone = append(gone, shift)
		}
		left := t.left.at(p.Path)
		isChangedByHand := left != nil && now.Type != host.Absent && !place.IsOneOf(now, left.Node)
		if isChangedByHand && !stamp {
			t.displaced = append(t.displaced, port.KeptNote(p.Path, now, "changed by hand since golem wrote it"))
		}
		if now.Type == host.File && slices.Contains(t.marked, p.Path) {
			t.displaced = append(t.displaced, port.KeptNote(p.Path, now, "the journal has no record of this version"))
		}
	}
	slices.Reverse(gone)
	t.replacements = append(t.replacements, gone...)
	t.decideUnits()
}

// keepFormatting keeps the files that an earlier version of golem generated from the same declaration, so that a change
// of formatting restarts nothing.
func (t *turn) keepFormatting(now State) {
	for _, p := range now.Paths {
		if t.isAsWritten(p) && !t.movesSettingsIn(p.Path) {
			t.want.paths[p.Path], t.old.paths[p.Path] = t.want.paths[p.Path].With(p.Node), t.old.paths[p.Path].With(p.Node)
		}
	}
}

// isAsWritten reports whether a file has the text that golem wrote, and the scroll still declares the same for it.
func (t *turn) isAsWritten(p pathState) bool {
	want, left := t.want.paths[p.Path], t.left.at(p.Path)
	untouched := left != nil && p.Node.Data != nil && p.Node.Hash == left.Node.Hash
	return untouched && want.Type == host.File && want.Hash == t.old.paths[p.Path].Hash
}

// decideUnits decides which units to stop, start or restart.
func (t *turn) decideUnits() {
	now, to, main := t.before.Active, t.after.Active, t.want.main
	goes := len(t.want.paths) == 0
	if goes {
		for unit := range to {
			to[unit] = "inactive"
		}
		return
	}
	timer, service := timerOf(t.name), port.ServiceOf(t.name)
	for unit, active := range now {
		losesSchedule := unit == timer && !t.want.timed
		gainsSchedule := unit == service && t.want.timed && !t.old.timed
		isDeclaredStopped := unit == main && !t.want.running
		mustStop := losesSchedule || gainsSchedule || isDeclaredStopped
		if isUp(active) && mustStop {
			to[unit] = "inactive"
		}
	}
	// A timer is restarted only if its own file changes.
	changed := slices.ContainsFunc(t.replacements, func(s *replace.Replacement) bool {
		rewritten := s.To.Type == host.File && !t.movesSettingsIn(s.Path)
		return rewritten && (!t.want.timed || s.Path == systemd.Dir+"/"+timer)
	})
	switch {
	case !t.want.running || t.want.startsLater:
	case !isUp(now[main]):
		to[main] = "active"
	case changed:
		t.restart = main
	}
}

// refuse returns an error if the process's name is taken, its user does not exist, or its schedule is invalid.
func (t *turn) refuse(ctx context.Context, w *port.World, v single.View[State]) error {
	if v.First() {
		if err := t.refuseTaken(ctx, w); err != nil {
			return err
		}
	} else if Kind.Same(v.OnlyLayer(), v.Glyph) {
		return nil
	}
	args := argumentsOf(v.Glyph.Attrs)
	if _, dynamic := args.settings["DynamicUser"]; args.user != "" && !dynamic {
		if _, err := passwd.UserID(w, v.Glyph, "user", args.user); err != nil {
			return err
		}
	}
	if t.want.timed {
		return checkCalendar(ctx, w, args.schedule)
	}
	return nil
}

// refuseTaken returns an error if a new process's units or files already exist, and golem did not create them.
func (t *turn) refuseTaken(ctx context.Context, w *port.World) error {
	taken := func(what string) error {
		return &port.AttrError{
			Attr: "name", Summary: "Path or name is already in use",
			Err: fmt.Errorf("%s is there already, and not golem's. A process makes its own; choose another name, or move that away", what),
		}
	}
	for _, unit := range []string{port.ServiceOf(t.name), timerOf(t.name)} {
		u, err := systemd.Find(ctx, w, unit)
		if err != nil {
			return err
		}
		if u.Known() && !isPlannedAbsent(w, u.Fragment) && !slices.Contains(t.marked, u.Fragment) {
			return taken("the unit " + unit + " (" + u.Fragment + ")")
		}
	}
	for _, p := range slices.Sorted(maps.Keys(t.want.paths)) {
		if t.before.at(p).Node.Type != host.Absent && !slices.Contains(t.marked, p) {
			return taken(host.Quoted(p))
		}
	}
	return nil
}

// leftovers lists the files that an earlier process of the same name left in the bundle's directory.
func (t *turn) leftovers(w *port.World) ([]string, error) {
	dir := path.Join(bundleDir, t.name)
	names, err := w.Names(dir)
	return slices.DeleteFunc(names, func(name string) bool { return w.Owners(path.Join(dir, name)).Any(port.AsMadeParent) }), err
}

// isPlannedAbsent reports whether an earlier step or a recovery is planned to remove a path.
func isPlannedAbsent(w *port.World, p string) bool {
	n, ok := w.Planned(p)
	return ok && n.Type == host.Absent
}

// checkCalendar asks systemd whether it understands a schedule.
func checkCalendar(ctx context.Context, w *port.World, when string) error {
	if !systemd.CanRead(ctx, w, "calendar", when) {
		return &port.AttrError{
			Attr: "schedule", Summary: "Not a schedule",
			Err: fmt.Errorf(`systemd cannot read %q as a schedule. Write a calendar event of systemd.time(7), like "daily" or "Mon *-*-* 03:00"`, when),
		}
	}
	return ctx.Err()
}

// requireProgram refuses to start a process whose program is missing. A timer needs its program only later. The bundle,
// other units and some settings may provide the program in ways that the plan cannot see.
func (t *turn) requireProgram(w *port.World, p *port.Turn) error {
	starts := len(t.starts()) > 0 || t.restart != ""
	if len(p.Set) == 0 || !starts {
		return nil
	}
	args := argumentsOf(p.Set[0].Attrs)
	program := args.program()
	for name := range args.settings {
		if providingSetting().MatchString(name) {
			return nil
		}
	}
	isBundled := args.runsBundledFile() || host.Beneath(program, bundleDir)
	if args.hasSchedule || len(args.requires) > 0 || isBundled {
		return nil
	}
	return programs.Require(w, p, "command", program)
}

var providingSetting = pattern.Of(`Root|Bind|Exec|Wants|Requires|Extension|Mount|Condition`)

// Prepare finds missing parent directories and obstacles, and records the planned files and units for the rest of the plan.
func (process) Prepare(ctx context.Context, w *port.World, p *port.Turn, m single.Change[State]) error {
	t := m.To.turn
	if err := cmp.Or(t.requireProgram(w, p), t.refuseStops(w, p)); err != nil {
		return err
	}
	before, after := State{Active: t.before.Active}, State{Active: map[string]string{}, KeepsRunning: t.onlyMovesSettings()}
	defer func() { p.Replacement = nil }()
	for _, s := range t.replacements {
		if n, ok := w.Planned(s.Path); ok && !host.SameNode(n, s.From) {
			return &port.AttrError{
				Attr: "name", Summary: "Path is declared twice",
				Err: fmt.Errorf("%s belongs to the process, and another glyph of this run makes it too", host.Quoted(s.Path)),
			}
		}
		s.Parents = nil
		p.Replacement = s
		if err := host.CheckFlags(s.Path, s.From); err != nil {
			return err
		}
		if err := place.FindParents(w, p); err != nil {
			return err
		}
		if err := place.CheckWritable(w, p); err != nil {
			return err
		}
		for _, up := range s.Parents {
			after.Made = append(after.Made, replace.ParentRecord{Path: host.Bytes(up.Path), Node: up.Node})
		}
		w.SetPlanned(s.Path, s.To)
		before.Paths = append(before.Paths, pathState{Path: s.Path, Node: host.Stored(s.From)})
		after.Paths = append(after.Paths, pathState{Path: s.Path, Node: s.To, Temp: s.Temp})
	}
	if err := t.planStamp(w, p, &before, &after); err != nil {
		return err
	}
	p.Step.Inverse, p.Step.Expect = host.Encode(before), host.Encode(after)
	t.planUnits(w, p)
	return nil
}

// planStamp adds a persistent timer's stamp file and its directory to the step. systemd creates both, and golem removes
// them with the timer.
func (t *turn) planStamp(w *port.World, p *port.Turn, before, after *State) error {
	stamp := stampOf(t.name)
	if now := t.before.at(stamp); now != nil && now.Node.Type == host.Absent {
		before.Paths = append(before.Paths, pathState{Path: stamp, Node: host.Nothing()})
		after.Paths = append(after.Paths, pathState{Path: stamp, Node: host.Nothing()})
	}
	dir, _ := host.Split(stamp)
	if !t.want.timed {
		return nil
	}
	n, err := w.Look(dir)
	if err != nil || n.Type != host.Absent {
		return err
	}
	n = host.Node{Type: host.Dir, Mode: host.DefaultDirMode, Flags: host.Any}
	p.SetLedger(w, dir, &port.LedgerBody{Made: true, Node: n})
	w.SetPlanned(dir, n)
	after.Made = append(after.Made, replace.ParentRecord{Path: host.Bytes(dir), Node: n})
	return nil
}

// planUnits records which units the change creates, starts and stops, so that the rest of the plan can rely on that.
func (t *turn) planUnits(w *port.World, p *port.Turn) {
	if len(p.Set) > 0 && p.Record == nil {
		systemd.Brings(w, p.Set[0].Key, unitsOf(t.name)...)
	}
	for unit, active := range t.after.Active {
		if up := isUp(active); up != isUp(t.before.Active[unit]) || unit == t.restart {
			systemd.SetPlanned(w, up, unit)
		}
	}
}

// Capture saves the content of replaced files in the journal, and of local source files that a later rollback may need.
func (process) Capture(_ context.Context, w *port.World, store port.Store, m single.Change[State]) error {
	t := m.To.turn
	for _, s := range t.replacements {
		if err := w.StoreNode(store, s.Path, s.From); err != nil {
			return err
		}
	}
	for _, n := range t.want.paths {
		if n.Local == "" {
			continue
		}
		if err := port.StoreLocal(store, n.Local, n.Hash); err != nil {
			return err
		}
	}
	return nil
}
