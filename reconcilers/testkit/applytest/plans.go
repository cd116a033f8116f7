package applytest

import (
	"context"
	"errors"
	"os"
	"path/filepath"

	"golem/apply"
	"golem/plan"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// Planned makes a plan of a scroll on the host as it is, and writes nothing.
func (h *TempHost) Planned(s *scrolls.Scroll, lineage string) (*plan.Plan, *state.Snapshot, error) {
	return h.PlannedAs(plan.Input{Scroll: s, Lineage: lineage})
}

// PlannedAs is Planned with options.
func (h *TempHost) PlannedAs(in plan.Input) (*plan.Plan, *state.Snapshot, error) {
	host, err := host.OpenHost(h.RootDir)
	if err != nil {
		return nil, nil, err
	}
	defer host.Close() //nolint:errcheck // it only holds the root open
	if h.Arrange != nil {
		h.Arrange(host)
	}
	r, err := state.Read(filepath.Join(h.Dir, "journal", "planroom.db"), state.Options{Root: h.RootDir})
	if err != nil {
		return nil, nil, err
	}
	defer r.Close()
	snap, err := r.Snapshot()
	if err != nil {
		return nil, nil, err
	}
	w := port.NewWorld(host, r)
	defer w.Close()
	in.Host, in.Snapshot, in.World = "law", snap, w
	p, err := plan.Make(in)
	return p, snap, err
}

// Save saves a plan to a file and opens it again, as golem plan --out and apply do.
func (h *TempHost) Save(t Tester, s *scrolls.Scroll, lineage string) (*plan.Saved, error) {
	p, snap, err := h.Planned(s, lineage)
	if err != nil {
		return nil, err
	}
	key, err := plan.NewSealKey()
	must(t, err)
	body := plan.SavedBody{Scroll: s, Destroy: s == nil}
	body.Prints, err = p.Prints()
	must(t, err)
	file, dir := filepath.Join(h.Dir, "saved.plan"), filepath.Join(h.Dir, "unpacked")
	head := plan.SavedHead{Lineage: lineage, Journal: snap.Journal, Revision: p.Revision, View: p.View(), Document: p.Document()}
	err = errors.Join(body.Collect(), plan.Save(file, head, body, key), os.MkdirAll(dir, 0o700))
	must(t, err)
	saved, err := plan.OpenSaved(file)
	must(t, err)
	must(t, saved.Unseal(key))
	must(t, saved.Unpack(dir, key))
	return saved, nil
}

// ApplySaved applies a saved plan.
func (h *TempHost) ApplySaved(saved *plan.Saved) (*apply.Report, error) {
	return h.ApplyAs(context.Background(), apply.Options{
		Scroll: saved.Body.Scroll, Lineage: saved.Head.Lineage,
		Saved: &apply.Saved{Journal: saved.Head.Journal, Revision: saved.Head.Revision, Prints: saved.Body.Prints},
	}, nil)
}
