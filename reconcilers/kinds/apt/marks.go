package apt

import (
	"context"
	"path"

	"golem/reconcilers/host"
	"golem/reconcilers/host/replace"
	"golem/reconcilers/port"
	"golem/reconcilers/system/aptget"
	"golem/reconcilers/system/dpkg"
)

// captureMarks saves apt's list of automatic packages in the undo data. apt replaces that file without a sync, so a
// power cut can leave it empty, and every package of the host would count as installed by hand.
func captureMarks(w *port.World, store port.Store, turns []*port.Turn) error {
	var marks []replace.PathNode
	for _, out := range turns {
		t, ok := out.Work.(*turn)
		if !ok || !out.Acts {
			continue
		}
		if marks == nil {
			file, err := lookAtMarks(w)
			if err != nil || file.Node.Type != host.File || file.Node.Size == 0 {
				return err
			}
			marks = []replace.PathNode{file}
			if err := w.StoreFiles(store, marks); err != nil {
				return err
			}
		}
		t.marks = &marks[0]
		t.encode(out)
	}
	return nil
}

// restoreMarks restores apt's extended_states file if it is empty or missing. saved may be nil.
func restoreMarks(ctx context.Context, w *port.World, keep replace.Keeper, saved *replace.PathNode) error {
	if saved == nil {
		return nil
	}
	now, err := lookAtMarks(w)
	if err != nil || now.Node.Size > 0 {
		return err
	}
	return w.PutFiles(ctx, keep, []replace.PathNode{*saved}, replace.Exempt)
}

// clearMarksTemps removes the empty temporary files that apt leaves if it is killed while rewriting extended_states.
func clearMarksTemps(ctx context.Context, w *port.World, keep replace.Keeper) error {
	dir, err := w.Resolve(path.Dir(dpkg.MarksFile), true)
	if err != nil {
		return err
	}
	names, err := w.Host.ReadDir(dir.Real)
	if err != nil {
		return err
	}
	var temps []replace.PathNode
	for _, name := range names {
		suffix := path.Ext(name)
		if name != path.Base(dpkg.MarksFile)+suffix || len(suffix) != len(".XXXXXX") {
			continue
		}
		at := path.Join(dir.Real, name)
		n, err := w.Host.Observe(w.Dirs, at, 0)
		if err != nil {
			return err
		}
		if n.Type == host.File && n.Size == 0 && aptget.Locked(w.Host) == nil {
			temps = append(temps, replace.PathNode{Path: at, Node: host.Nothing()})
		}
	}
	return w.PutFiles(ctx, keep, temps, replace.Exempt)
}

func lookAtMarks(w *port.World) (replace.PathNode, error) {
	at, err := w.Resolve(dpkg.MarksFile, true)
	if err != nil {
		return replace.PathNode{}, err
	}
	n, err := w.Host.Observe(w.Dirs, at.Real, 0)
	return replace.PathNode{Path: at.Real, Node: n}, err
}
