package process

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"golem/reconcilers/host/replace"
	"golem/reconcilers/kit/single"
	"golem/reconcilers/port"
	"golem/reconcilers/system/systemd"
)

// Batch returns how many of the next processes share one daemon-reload. Those that stop a unit are batched apart from
// the others, so that no unit stops ahead of an earlier process that may fail to start.
func (reconciler) Batch(turns []*port.Turn) int {
	first := turnOf(turns[0])
	if first == nil || runsAlone(turns[0]) {
		return 1
	}
	for i, p := range turns {
		t := turnOf(p)
		if t == nil || runsAlone(p) || p.LastWave != turns[0].LastWave {
			return i
		}
		if t.stopsAny() != first.stopsAny() {
			return i
		}
	}
	return len(turns)
}

// turnOf returns the planned change of a process, or nil if the step changes only the journal.
func turnOf(p *port.Turn) *turn {
	if work, ok := p.Work.(*single.Work[State]); ok && p.Acts {
		return work.Change.To.turn
	}
	return nil
}

func (t *turn) stopsAny() bool { return len(t.stops()) > 0 }

// runsAlone reports whether a process must be a batch of its own: it both stops and starts units, or another process may
// set off its restart_on, directly or through a command. Triggers are settled only between batches.
func runsAlone(p *port.Turn) bool {
	t := turnOf(p)
	if t.stopsAny() && (len(t.starts()) > 0 || t.restart != "") {
		return true
	}
	return len(p.Set) > 0 && slices.ContainsFunc(argumentsOf(p.Set[0].Attrs).restartOn, func(pattern string) bool {
		kind, _, isKey := strings.Cut(pattern, ":")
		mayBeProcessOrCommand := kind == Kind.Name || kind == "command" || strings.ContainsAny(kind, `*?[\`)
		return isKey && mayBeProcessOrCommand
	})
}

// Enact writes the files of all processes, reloads systemd once, and then starts their units in order. A failure leaves
// the host as if the processes had run one at a time: the earlier ones are complete, and the later ones have their old files.
func (r reconciler) Enact(ctx context.Context, w *port.World, store port.Store, turns []*port.Turn) (int, error) {
	if len(turns) == 1 {
		return r.Reconciler.Enact(ctx, w, store, turns)
	}
	defer w.Forget()
	b := &batch{w: w, store: store, turns: turns}
	var err error
	if b.pids, err = mainPIDs(ctx, w, turns); err != nil {
		return 0, err
	}
	if failed, err := b.run(ctx); err != nil {
		if restoreErr := b.restoreAfter(context.WithoutCancel(ctx), failed); restoreErr != nil {
			err = errors.Join(err, restoreErr)
		}
		return failed, &port.PartialError{Err: err}
	}
	return -1, nil
}

// A batch applies adjacent processes.
type batch struct {
	w       *port.World
	store   port.Store
	turns   []*port.Turn
	pids    []string // each service's main process before the batch
	written int      // the number of turns whose files are in place
}

// changeOf returns the change that a turn makes, and false if it leaves the host as it is.
func changeOf(p *port.Turn) (single.Change[State], bool) {
	if turnOf(p) == nil {
		return single.Change[State]{}, false
	}
	m := p.Work.(*single.Work[State]).Change
	m.Step = p.Step
	return m, true
}

// run applies the turns, and returns the index of the first one that is not complete.
func (b *batch) run(ctx context.Context) (failed int, err error) {
	writeErr := b.writeFiles(ctx)
	for i, p := range b.turns[:b.written] {
		if m, acts := changeOf(p); acts {
			if err := startUnits(ctx, b.w, m, m.To.turn.restarts); err != nil {
				return i, err
			}
		}
	}
	return b.written, writeErr
}

// writeFiles stops the units that should not run and writes the files, up to the first turn that fails.
func (b *batch) writeFiles(ctx context.Context) error {
	for _, p := range b.turns {
		if m, acts := changeOf(p); acts {
			if _, err := changeFiles(ctx, b.w, b.store, m); err != nil {
				return err
			}
		}
		b.written++
	}
	return nil
}

// restoreAfter restores the files of the turns after the failed one, so that their undo restarts nothing. It skips a
// service that systemd has started meanwhile: that one runs with the new files, so its undo must restart it.
func (b *batch) restoreAfter(ctx context.Context, failed int) error {
	if failed+1 >= b.written {
		return nil
	}
	b.w.Forget()
	pids, err := mainPIDs(ctx, b.w, b.turns)
	if err != nil {
		return err
	}
	for i := b.written - 1; i > failed; i-- {
		if pids[i] == b.pids[i] {
			if err := b.restoreFiles(ctx, b.turns[i]); err != nil {
				return err
			}
		}
	}
	return nil
}

func (b *batch) restoreFiles(ctx context.Context, p *port.Turn) error {
	m, acts, err := Reconciler.Inverse(p.Step)
	if err != nil || !acts {
		return err
	}
	files := replace.NewBatch(b.w.Host, b.w.Blobs, port.KeeperFor(b.store, p.Step), len(m.To.Paths))
	defer files.Close()
	_, err = undoPaths(ctx, b.w, files, m)
	return err
}

// mainPIDs returns, for each turn, a text that identifies the main process of its service.
func mainPIDs(ctx context.Context, w *port.World, turns []*port.Turn) ([]string, error) {
	if !w.Host.IsUp() {
		return make([]string, len(turns)), nil
	}
	args := []string{"show", "--no-pager", "--property=MainPID", "--"}
	for _, p := range turns {
		args = append(args, port.ServiceOf(p.Resource))
	}
	out, err := systemd.Query(ctx, w.Host, args...)
	if err != nil {
		return nil, fmt.Errorf("ask systemd for the processes of services: %w", err)
	}
	pids := strings.Fields(string(out.Stdout))
	if len(pids) != len(turns) {
		return nil, fmt.Errorf("ask systemd for the processes of services: it named %d of %d", len(pids), len(turns))
	}
	return pids, nil
}
