package file

import (
	"context"

	"golem/reconcilers/host"
	"golem/reconcilers/host/replace"
	"golem/reconcilers/port"
)

// These limit the number of path changes that are applied together, and the file content that they hold in memory.
const (
	maxBatch      = 5000
	maxBatchBytes = 64 << 20
)

// Batch is a part of the port.ResourceType. It returns how many of the first changes can be applied together. It stops at a path
// above or beneath an earlier path, except that /a/b may follow a directory /a that is created or kept.
func (Reconciler) Batch(turns []*port.Turn) int {
	nothing := &replace.Replacement{From: host.Nothing(), To: host.Nothing()}
	changed := map[string]*replace.Replacement{}
	around := map[string]bool{}
	var held int64
	for i, t := range turns {
		isCompatible := t.Sort == port.PathSort && t.LastWave == turns[0].LastWave
		if !isCompatible || i == maxBatch || changed[t.Resource] != nil {
			return max(i, 1)
		}
		if around[t.Resource] && !t.LastWave {
			return max(i, 1)
		}
		for dir, _ := host.Split(t.Resource); dir != "/" && dir != ""; dir, _ = host.Split(dir) {
			if s := changed[dir]; s != nil && !staysDir(s) {
				return max(i, 1)
			}
			around[dir] = true
		}
		changed[t.Resource] = nothing
		if t.Replacement != nil {
			changed[t.Resource] = t.Replacement
			held += int64(len(t.Replacement.From.Data) + len(t.Replacement.To.Data))
		}
		if held > maxBatchBytes {
			return max(i, 1)
		}
	}
	return len(turns)
}

// staysDir reports whether a replacement creates a directory at a free path, or keeps an existing directory.
func staysDir(s *replace.Replacement) bool {
	return s.To.Type == host.Dir && (s.From.Type == host.Dir || s.From.Type == host.Absent)
}

// Capture implements port.Reconciler. It saves the content that an undo will need in the journal, before any path changes.
func (Reconciler) Capture(_ context.Context, w *port.World, store port.Store, turns []*port.Turn) error {
	for i, t := range turns {
		if t.Step == nil {
			continue
		}
		encodeStep(t)
		nodes := make([]host.Node, 0, 2)
		if !t.OnlyMeta {
			nodes = append(nodes, t.Replacement.From)
		}
		if t.Beneath != nil {
			nodes = append(nodes, *t.Beneath)
		}
		nodes = append(nodes, t.Lost...)
		if writesOverEdited(t) {
			nodes = append(nodes, t.Replacement.To)
		}
		for _, n := range nodes {
			if err := w.StoreNode(store, t.Resource, n); err != nil {
				return &port.TurnError{At: i, Err: err}
			}
		}
		if err := storeSources(w, store, t); err != nil {
			return &port.TurnError{At: i, Err: err}
		}
	}
	return nil
}

// Enact implements port.Reconciler. It makes the planned changes on the host.
func (Reconciler) Enact(ctx context.Context, w *port.World, store port.Store, turns []*port.Turn) (int, error) {
	changes := make([]*replace.Replacement, 0, len(turns))
	at := make([]int, 0, len(turns))
	for i, t := range turns {
		if t.Step == nil {
			continue
		}
		dist := distOf(t)
		if t.Replacement.Way() == replace.WayNone && len(t.Replacement.Parents) == 0 && dist == nil {
			continue
		}
		if err := tryAgain(w, store, t); err != nil {
			return i, err
		}
		t.Replacement.MayStay = t.LastWave
		t.Replacement.Edits = editsOnly(t.Step, t.Replacement.From, t.Replacement.To)
		changes, at = append(changes, t.Replacement), append(at, i)
		if dist != nil {
			changes, at = append(changes, dist), append(at, i)
		}
	}
	if len(changes) == 0 {
		return -1, nil
	}
	b := replace.NewBatch(w.Host, w.Blobs, port.KeeperFor(store, turns[0].Step, turns[1:]...), len(changes))
	b.Timeout = w.Timeout
	defer b.Close()
	for _, i := range at {
		if dirs, ok := turns[i].Work.(emptied); ok {
			if err := b.RemoveMade(dirs); err != nil {
				return i, err
			}
		}
	}
	failed, err := b.Run(ctx, changes)
	w.Forget()
	if err != nil {
		return at[failed], err
	}
	return -1, nil
}
