package plan

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"golem/internal/phrases"
	"golem/plan/layout"
	"golem/reconcilers/backup"
	"golem/reconcilers/data/checkpoint"
	"golem/reconcilers/data/history"
	"golem/reconcilers/port"
	"golem/reconcilers/system/room"
	"golem/scrolls"
	"golem/state"
)

// listCheckpoints fills in Plan.Checkpoints. It also checks the data that an edited glyph names.
func (pl *planner) listCheckpoints() {
	if pl.Back != nil {
		if err := pl.listRestores(pl.Back.Move); err != nil {
			pl.problems.add(fmt.Errorf("roll back %s: %w", pl.Lineage, err))
		}
		return
	}
	for _, leaf := range pl.plan.Leaves {
		for _, t := range leaf.Turns {
			if upgrade, isUpgrade := t.Work.(port.UpgradeWork); isUpgrade {
				pl.listUpgradeCheckpoints(t, upgrade)
			}
			if !mayHaveCheckpoint(pl.World, t) {
				continue
			}
			if err := pl.listCheckpoint(leaf.Path, t); err != nil {
				pl.addTurnError(t.Request, err)
			}
		}
	}
}

func (pl *planner) listCheckpoint(leaf string, t *port.Turn) error {
	ctx, w, key := pl.Context, pl.World, t.Set[0].Key
	isTriggered := slices.ContainsFunc(pl.plan.Due, func(d Due) bool { return d.Glyph.Key == key && d.runsCommand() })
	isListed := slices.ContainsFunc(pl.plan.Checkpoints, func(c port.CheckpointChange) bool { return c.Key == key })
	isIdle := !t.Acts && !isTriggered && pl.editedGlyphs[key] == nil && t.Step == nil
	if isIdle || isListed {
		return nil
	}
	set, mayMigrate, err := DataOf(ctx, w, t)
	isFound := !checkpoint.IsWritten(t.Set[0])
	if err != nil || (isFound && len(set.Items) == 0) {
		return err
	}
	if err = backup.CheckDatabases(ctx, w, set); err == nil && (mayMigrate || isTriggered) {
		set.Services = append(set.Services, checkpoint.ServicesFor(key, GlyphsOfLeaf(pl.Scroll, leaf))...)
		err = pl.listCopy(key, leaf, set)
	}
	unknown, isUnknown := errors.AsType[*port.AttrError](err)
	switch {
	case room.IsLacking(err):
		t.Harms = append(t.Harms, lackOfCheckpoint(t.Set[0], err))
	case isFound && isUnknown:
		t.Harms = append(t.Harms, lackOfCheckpoint(t.Set[0], unknown.Err))
	default:
		return err
	}
	return nil
}

// lackOfCheckpoint returns the harm of an update whose data golem cannot copy.
func lackOfCheckpoint(g *scrolls.Glyph, cause error) port.Harm {
	h := port.Harm{
		Argument: checkpoint.Argument, What: "the update may migrate data, and golem cannot take a checkpoint: " + cause.Error(),
		Cures: []string{checkpoint.OptOut + " # update without a way back"}, ComesWithRun: true,
	}
	if checkpoint.IsWritten(g) { // a module passes its input on
		h.Where = port.InModuleBlock
	}
	return h
}

// extraCheckpoints returns the checkpoints that a run deletes if it needs their room.
func (pl *planner) extraCheckpoints() ([]*checkpoint.Checkpoint, error) {
	if pl.History == nil {
		return nil, nil
	}
	r, err := history.ReadRetention(pl.History, checkpoint.StoreOn(pl.World.Host))
	return r.Extras, err
}

// listCopy adds the checkpoint of a glyph's data to the plan. It then fails if the disks lack room for that.
func (pl *planner) listCopy(key scrolls.Key, leaf string, set port.DataSet) error {
	if set.FoundNothing {
		return nil
	}
	ctx, w := pl.Context, pl.World
	change := port.CheckpointChange{Key: key, Leaf: leaf, Action: port.CheckpointTake, Data: []port.SizedData{}, Stays: []string{}, Stops: []string{}}
	store := backup.Checkpoints(w)
	c, err := store.Survey(ctx, set)
	switch {
	case errors.As(err, new(*port.UnavailableError)): // the run may start the database's server first
	case err != nil:
		return &port.AttrError{Attr: "checkpoint", Summary: "Data cannot be copied", Err: err}
	default:
		change.Data, change.Stays = c.Data(), append(change.Stays, c.Stays...)
	}
	if slices.ContainsFunc(set.Items, func(item port.DataItem) bool { return item.Path != "" }) {
		if change.Stops, err = store.RunningOf(ctx, set.Services); err != nil {
			return err
		}
	}
	pl.plan.Checkpoints = append(pl.plan.Checkpoints, change)
	if c == nil {
		return nil
	}
	return store.CheckRoomWithout(c, pl.extraCheckpoints)
}

// GlyphsOfLeaf returns the glyphs that a scroll declares in one leaf.
func GlyphsOfLeaf(s *scrolls.Scroll, leaf string) []*scrolls.Glyph {
	if at := slices.IndexFunc(s.Leaves, func(l *scrolls.Leaf) bool { return l.Path == leaf }); at >= 0 {
		return s.Leaves[at].Glyphs
	}
	return nil
}

// listRestores describes the move of a rollback, which may be nil. It completes and checks a move that has not begun.
func (pl *planner) listRestores(m *checkpoint.Move) error {
	if m == nil {
		return nil
	}
	store, isNew := backup.Checkpoints(pl.World), m.Phase == ""
	var names []string
	for _, c := range m.Sources {
		glyphs := slices.Clone(GlyphsOfLeaf(pl.Scroll, c.Leaf))
		for _, a := range pl.applied {
			if a.Leaf == c.Leaf {
				glyphs = append(glyphs, a.Glyph)
			}
		}
		own := slices.Compact(slices.Sorted(slices.Values(slices.Concat(c.Services, checkpoint.ServicesFor(c.Key, glyphs)))))
		stops, err := store.RunningOf(pl.Context, own)
		if err != nil {
			return err
		}
		names = append(names, own...)
		pl.plan.Checkpoints = append(pl.plan.Checkpoints, port.CheckpointChange{
			Key: c.Key, Leaf: c.Leaf, Action: port.CheckpointRestore, Data: c.Data(), Stays: append([]string{}, c.Stays...), Stops: stops,
			ID: c.ID, Revision: c.Revision, TakenAt: c.TakenAt.UTC().Truncate(time.Second), KeptAs: m.Revision,
		})
	}
	pl.plan.DataUndo = m.UndoCommand()
	pl.correctCaveats(m)
	if !isNew {
		return nil
	}
	pl.World.Notes = append(pl.World.Notes, m.Caveats...)
	m.Services = slices.Compact(slices.Sorted(slices.Values(names)))
	for _, leaf := range pl.plan.Leaves {
		for _, t := range leaf.Turns {
			if err := checkEarlierCode(t); err != nil {
				return err
			}
			pl.showRestart(t)
		}
	}
	err := store.Prepare(pl.Context, m)
	for i, present := range m.Displaced { // these also name the files that a checkpoint lacks
		pl.plan.Checkpoints[i].Stays = append([]string{}, present.Stays...)
	}
	for _, c := range m.Evicted {
		pl.World.Notes = append(pl.World.Notes, fmt.Sprintf("To make room, golem first deletes the checkpoint %s.", history.Describe(c)))
	}
	return err
}

// correctCaveats keeps the plan from saying that a triggered migration stays, if the move restores its data.
func (pl *planner) correctCaveats(m *checkpoint.Move) {
	for _, d := range pl.plan.Due {
		isRestored := slices.ContainsFunc(m.Sources, func(c *checkpoint.Checkpoint) bool { return c.Key == d.Glyph.Key })
		if !isRestored || d.Effect == nil || !d.runsCommand() {
			continue
		}
		d.Effect.Reason, d.Effect.Caveat = d.reason(), "on the restored data"
		if d.Glyph.Attrs["onlyif"] != nil {
			d.Effect.Caveat = "only if needed, on the restored data"
		}
	}
}

// showRestart lists the services of a glyph that stops for a move, even if they need no change.
func (pl *planner) showRestart(t *port.Turn) {
	if len(t.Set) != 1 {
		return
	}
	g := t.Set[0]
	isStopped := func(c port.CheckpointChange) bool {
		return slices.ContainsFunc(checkpoint.ServiceNames(g), func(name string) bool { return slices.Contains(c.Stops, name) })
	}
	if slices.ContainsFunc(pl.plan.Checkpoints, isStopped) {
		showRestart(t)
	}
}

// restoresData reports whether the plan is that of a rollback with data.
func (h *Head) restoresData() bool {
	return len(h.Checkpoints) > 0 && h.Checkpoints[0].Action == port.CheckpointRestore
}

// checkpointPrints returns the parts of the checkpoints that do not change while a program writes.
func (p *Plan) checkpointPrints() (all []string) {
	for _, c := range p.Checkpoints {
		all = append(all, fmt.Sprint("checkpoint ", c.Key, c.Action, c.ID))
	}
	return all
}

func (out *Printer) writeCheckpoints(b *strings.Builder, all []port.CheckpointChange, undoCommand string) {
	const indent = 6
	var lines []string
	for _, c := range all {
		lines = append(lines, "  "+Printable(string(c.Key)))
		for _, text := range describeCheckpoint(c, undoCommand, time.Now()) {
			lines = append(lines, strings.Repeat(" ", indent)+out.width.HangingIndent(Printable(text), indent, indent+2))
		}
	}
	layout.Section(b, out.Bold("Checkpoints"), lines)
}

func describeCheckpoint(c port.CheckpointChange, undoCommand string, now time.Time) (lines []string) {
	switch data := port.DescribeData(c.Data); {
	case c.Action == port.CheckpointRestore:
		lines = []string{fmt.Sprintf("data goes back to %s: %s", DescribeAge(c.TakenAt, now), data)}
		if len(c.Stays) > 0 {
			lines = append(lines, "data stays as it is: "+phrases.AndList(c.Stays))
		}
		lines = append(lines, "the present data is kept: "+undoCommand+" brings it back")
	case data == "":
		lines = []string{"takes a checkpoint first; its size is known during the run"}
	default:
		lines = []string{"takes a checkpoint first: " + data}
	}
	if len(c.Stops) > 0 {
		lines = append(lines, strings.Replace("stops meanwhile: "+phrases.AndList(c.Stops), " "+string(c.Key), " all its services", 1))
	}
	if c.Action == port.CheckpointTake && len(c.Stays) > 0 {
		lines = append(lines, "data stays outside it: "+phrases.AndList(c.Stays))
	}
	return lines
}

// DescribeAge formats the time of a checkpoint, like "today, 09:12 (3 hours ago)".
func DescribeAge(at, now time.Time) string {
	at, now = at.Local(), now.Local()
	day := at.Format(time.DateOnly)
	switch day {
	case now.Format(time.DateOnly):
		day = "today"
	case now.AddDate(0, 0, -1).Format(time.DateOnly):
		day = "yesterday"
	}
	age := max(0, now.Sub(at))
	ago := Count(int(age.Seconds()), "second", "seconds")
	switch {
	case age >= 48*time.Hour:
		ago = Count(int(age.Hours()/24), "day", "days")
	case age >= time.Hour:
		ago = Count(int(age.Hours()), "hour", "hours")
	case age >= time.Minute:
		ago = Count(int(age.Minutes()), "minute", "minutes")
	}
	return fmt.Sprintf("%s, %s (%s ago)", day, at.Format("15:04"), ago)
}

// noteUnfinishedMove says in Plan.Recovers that the run first ends the work of a killed checkpoint or move.
func (pl *planner) noteUnfinishedMove() error {
	store := checkpoint.StoreOn(pl.World.Host)
	isOwnMove := pl.Back != nil && pl.Back.Move != nil && pl.Back.Move.Phase != ""
	if isOwnMove || pl.snap.Busy != nil || !store.HasPending() {
		return nil
	}
	pl.World.Host.Trace.Lose(errors.New("a checkpoint is unfinished"))
	m, err := store.PendingMove()
	if pl.plan.Recovers == nil || m != nil {
		pl.plan.Recovers = &Recovery{Command: state.CommandRollback, Leaves: []string{}, Keys: []scrolls.Key{}, hasStoppedServices: true}
	}
	if r := pl.plan.Recovers; m != nil {
		r.Started, r.movesData = formatTimestamp(m.Started), true
		for _, c := range m.Sources {
			r.Leaves, r.Keys = append(r.Leaves, c.Leaf), append(r.Keys, c.Key)
		}
	}
	return err
}
