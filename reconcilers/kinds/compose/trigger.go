package compose

import (
	"context"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"golem/internal/hcltext"
	"golem/internal/phrases"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/port/triggers"
	"golem/scrolls"
	"golem/state"
)

// Glyphs are applied in the scroll's order. A file declared after a project thus changes when the project is already
// applied, and needs a trigger to restart the services that read it.

// triggersOf watches restart_on, and all files in the project's directory.
func triggersOf(g *scrolls.Glyph) []port.Trigger {
	args := argumentsOf(g.Attrs)
	on := args.restartOn
	for _, kind := range triggers.KindsWritingContent() {
		on = append(on, string(scrolls.MakeKey(kind, args.dir))+"/**")
	}
	return []port.Trigger{{Action: string(verbRestart), On: on}}
}

// A forecast holds the planned restarts for glyphs that change after the project. It is cached between plan and apply.
type forecast struct {
	result       project // the project after its own change, before any triggered restart
	earlierTurns int     // how many of the run's changes were already checked for restarts
	firings      []causes
}

func forecastOf(w *port.World, name string) *forecast {
	return host.Remember(&w.Host.Cache, "project forecast:"+name, func() *forecast { return &forecast{} })
}

func (t *turn) rememberForTriggers() {
	if t.w.Applying {
		return
	}
	result := t.To.withContainers(t.From)
	for name, s := range result.Services {
		if t.Actions[name] != nil || !s.exists() {
			s.Containers = []container{{Status: statusUp}}
			result.Services[name] = s
		}
	}
	*forecastOf(t.w, t.name) = forecast{result: result, earlierTurns: t.earlierTurns}
}

// judgeLateFiles warns if a service reads a file that is declared later in the scroll and triggers no restart. A change
// to that file would need a second apply. If this run makes such a change, and a service mounts that very file, it refuses the project.
func (t *turn) judgeLateFiles() {
	for _, g := range t.w.Glyphs[len(t.w.Above(t.glyph)):] {
		isRead := triggers.WritesContent(g.Kind) && t.To.reads(triggers.PathOf(g.Key))
		if !isRead || triggers.Of(triggersOf(t.glyph)[0], t.glyph).Covers(g.Key) {
			continue
		}
		t.Harms = append(t.Harms, t.harmsOfLateFile(g)...)
		t.warn("", "A service reads %s, which is declared below the project, so a change of it takes a second apply. Declare it above.", g.Key)
	}
}

// harmsOfLateFile returns the harm of starting the services before the run writes a file that one of them mounts.
func (t *turn) harmsOfLateFile(g *scrolls.Glyph) []port.Harm {
	file := triggers.PathOf(g.Key)
	mountsFile := func(s service) bool { return slices.Contains(s.Reads, file) }
	if g.Kind != "file" || port.Absent(g.Attrs) || !slices.ContainsFunc(slices.Collect(maps.Values(t.To.Services)), mountsFile) {
		return nil
	}
	lead := fmt.Sprintf("a service mounts %s, which is declared below the project, so ", g.Key)
	if n, err := t.w.Look(file); err == nil && n.Type == host.Absent {
		return []port.Harm{{
			What: lead + "docker would create a directory in its place", Where: "above the project, by moving its block there",
			Cures: []string{"file " + hcltext.Quote(file) + " { … }"},
		}}
	}
	hasOtherContent := func(l state.Layer) bool {
		isSame := func(argument string) bool { return reflect.DeepEqual(l.Glyph.Attrs[argument], g.Attrs[argument]) }
		return l.Key == g.Key && !(isSame("content") && isSame("source"))
	}
	if record := t.w.Record(port.PathSort, realPath(t.w, file)); record == nil || !slices.ContainsFunc(record.Layers, hasOtherContent) {
		return nil
	}
	keys := append(slices.Clone(t.args.restartOn), string(g.Key))
	return []port.Harm{{What: lead + "it would keep the old content", Cures: []string{"restart_on = " + hcltext.QuoteAll(keys)}}}
}

// Foretell is a part of the port.ResourceType.
func (Reconciler) Foretell(ctx context.Context, w *port.World, g *scrolls.Glyph, name, _ string) (*port.UnitEffect, error) {
	f := forecastOf(w, name)
	t, err := newTurn(ctx, w, port.Request{Resource: name, Set: []*scrolls.Glyph{g}})
	if err != nil {
		return nil, err
	}
	t.From, t.To = f.result, f.result
	t.inputs.causes = causesIn(w.Earlier[min(f.earlierTurns, len(w.Earlier)):], t.args)
	if t.inputs.causes.isEmpty() && len(t.args.restartOn) > 0 && !slices.ContainsFunc(w.Earlier, writesInput) {
		t.inputs.causes.restartKeys["a key in restart_on"] = "" // an earlier run, or a triggered command, has set the trigger off
	}
	f.earlierTurns, f.firings = len(w.Earlier), append(f.firings, t.inputs.causes)
	if err := t.comparison().compareInputs(); err != nil || len(t.Actions) == 0 {
		return nil, err
	}
	t.addFollowers()
	var parts []string
	for _, v := range byStrength {
		if names := t.services(v); len(names) > 0 {
			parts = append(parts, string(v)+"s "+phrases.AndList(names))
		}
	}
	if names := slices.Sorted(maps.Keys(t.possibleRestarts())); len(names) > 0 {
		parts = append(parts, "also restarts "+phrases.AndList(names)+" if an address changes")
	}
	builds := slices.ContainsFunc(t.services(), func(name string) bool { return t.Actions[name].Build })
	if builds {
		wantsCopy, err := t.chooseData()
		if err != nil {
			return nil, err
		}
		if wantsCopy {
			parts = append(parts, "first stops all services for a checkpoint")
		}
	}
	return &port.UnitEffect{Do: string(verbRestart), Reason: strings.Join(parts, "; ")}, nil
}

// Fire is a part of the port.ResourceType. It does nothing: TriggerTurn plans the restart as a journaled change, which has its own
// undo.
func (Reconciler) Fire(context.Context, *port.World, *scrolls.Glyph, string, string) (bool, error) {
	return false, nil
}

// FiresAsStep is a part of the port.ResourceType.
func (Reconciler) FiresAsStep(*scrolls.Glyph) bool { return true }

// TriggerTurn is a part of the port.ResourceType.
func (Reconciler) TriggerTurn(ctx context.Context, w *port.World, _ *scrolls.Glyph, name string) (*port.Turn, error) {
	record, f := w.Record(Sort, name), forecastOf(w, name)
	if record == nil || len(f.firings) == 0 {
		return nil, nil
	}
	w.Forget()
	t, err := newTurn(ctx, w, port.Request{Sort: Sort, Resource: name, Record: record})
	if err != nil {
		return nil, err
	}
	t.inputs.causes, f.firings = f.firings[0], f.firings[1:]
	t.inputs.causes.paths = t.inputs.causes.repairs
	if err := t.planTrigger(); err != nil || len(t.Actions) == 0 {
		return nil, err
	}
	t.Begin()
	t.Acts, t.RunsPrograms, t.Step.After = true, true, t.NewRecord(nil, t.To.withContainers(t.From), record.Layers...)
	t.writeTo(t.Step)
	return t.Turn, nil
}

// planTrigger plans to restart or rebuild the services that read a changed file. Files that only compose reads, like an
// env_file, keep their old hash in the journal, so that the next plan still sees them as changed.
func (t *turn) planTrigger() error {
	if err := t.observeRunning(); err != nil {
		return err
	}
	versions, err := t.inputs.versionsOf(t.left)
	if err != nil {
		return err
	}
	maps.DeleteFunc(versions, func(p, _ string) bool { return !t.left.reads(p) })
	for p, version := range t.left.Inputs {
		if !t.left.reads(p) {
			versions[p] = version
		}
	}
	t.To = t.left.withContainers(project{})
	t.To.Inputs = versions
	if err := t.comparison().compareInputs(); err != nil {
		return err
	}
	t.addFollowers()
	if err := t.chooser.planImages(); err != nil {
		return err
	}
	if g := t.w.InForce(t.glyph.Key); g != nil { // the record lacks a later edit of the argument checkpoint
		t.glyph, t.data.list = g, argumentsOf(g.Attrs).checkpoint
	}
	return t.planCheckpoint()
}
