package archive

import (
	"context"
	"path"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
)

// PrepareLeft is a part of the port.ResourceType. With on_undeclare = "leave", it also stops tracking the directories that golem
// created for the archive, so that no cleanup removes them.
func (Reconciler) PrepareLeft(ctx context.Context, w *port.World, t *port.Turn) error {
	for _, layer := range t.Record.Layers {
		if t.Drop[layer.Key] == nil {
			continue
		}
		held, err := port.ReadHeld(layer)
		if err != nil {
			return err
		}
		for _, e := range held.Entries {
			dir := path.Join(t.Resource, string(e.Path))
			body, ok := w.MadeDir(dir)
			isCreatedDir := e.Type == host.Dir && ok && body.Made
			if isCreatedDir && !w.Needed(dir) {
				t.SetLedger(w, dir, nil)
			}
		}
	}
	return nil
}

// Print implements port.Fingerprinter. It encodes the observed state of the archive's paths.
func (s Sight) Print() string {
	nodes := map[string]host.Node{}
	for name, n := range s.Now {
		nodes[name] = n.Essence()
	}
	return string(host.Encode([]any{nodes, s.Unseen}))
}
