package compose

import (
	"context"
	"encoding/json"
	"fmt"
	"path"

	"golem/internal/phrases"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// Reconciler manages compose projects.
type Reconciler struct{}

// Locate implements port.Reconciler. It refuses a host that is only a directory (--root), and two projects in one
// directory.
func (r Reconciler) Locate(_ context.Context, w *port.World, glyphs []*scrolls.Glyph, _ []port.Gone) (map[*scrolls.Glyph]port.Spot, []port.Mistake, error) {
	spots, byDir := map[*scrolls.Glyph]port.Spot{}, map[string]*scrolls.Glyph{}
	var refused []port.Mistake
	if !w.Host.Booted {
		refused = port.MistakesOfAll(glyphs, "", "Needs a live host", whyNoTree)
	}
	for _, g := range glyphs {
		args := argumentsOf(g.Attrs)
		if other := byDir[args.dir]; other != nil {
			refused = append(refused, port.Mistake{Glyph: g, Other: other, Problem: scrolls.Problem{
				Attr: "dir", Summary: "Two projects in one directory", Detail: fmt.Sprintf("%s has that directory, too. Give each its own.", other.Key),
			}})
		}
		spots[g], byDir[args.dir] = port.Spot{Resource: args.name}, g
	}
	return spots, refused, nil
}

// Turn implements port.Reconciler. It only loads the project's journal record. Prepare plans the change later, because
// that depends on the run's earlier changes.
func (Reconciler) Turn(ctx context.Context, w *port.World, r port.Request) (*port.Turn, error) {
	t, err := newTurn(ctx, w, r)
	if err != nil {
		return nil, err
	}
	t.Begin()
	return t.Turn, nil
}

// Prepare implements port.Reconciler.
func (Reconciler) Prepare(ctx context.Context, w *port.World, planned *port.Turn) error {
	if planned.ByProduct() { // a triggered restart, which TriggerTurn has already planned
		return nil
	}
	t := planned.Work.(*turn)
	t.useWorld(w)
	if w.Applying {
		w.Forget()
		defer w.Forget()
	}
	return t.plan()
}

// Keeps is a part of the port.ResourceType, so that the directories of the project's files stay.
func (Reconciler) Keeps(w *port.World, name string, g *scrolls.Glyph) []string {
	return append(unitLinks(name), path.Join(realPath(w, argumentsOf(g.Attrs).dir), envName), backupItemPath(name))
}

// ShowFound is a part of the port.ResourceType.
func (Reconciler) ShowFound(r *state.Record) json.RawMessage {
	found, _, err := readRecord(r)
	if err != nil {
		return host.Encode("something this golem cannot read")
	}
	return host.Encode(found.shown())
}

// TellFound is a part of the port.ResourceType.
func (Reconciler) TellFound(shown json.RawMessage) string {
	var found struct {
		Dir      string         `json:"Dir"`
		Services map[string]any `json:"Services"`
	}
	if err := json.Unmarshal(shown, &found); err != nil {
		return string(shown)
	}
	if len(found.Services) == 0 {
		return "nothing"
	}
	return phrases.Counted(len(found.Services), "service") + " in " + host.Quoted(found.Dir)
}
