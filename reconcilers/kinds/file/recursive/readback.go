package recursive

import (
	"context"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
)

// ReadBack implements port.Reconciler.
func (Reconciler) ReadBack(ctx context.Context, w *port.World, r *port.Reading) (err error) {
	var step stored
	var data []byte
	if r.Turn == nil {
		step, err = readStored(r.Step.Inverse, r.Step.Resource)
	} else if k, ok := r.Turn.Work.(*work); ok {
		step, data = k.expect, k.changes
	}
	if err != nil {
		return err
	}
	return eachObject(ctx, w, step, data, r.Turn == nil, func(o *object, e entry) error {
		if e.from[mode] != e.to[mode] { // with an ACL, the mode is not the one that stat(2) shows
			if _, err := o.readGrants(w, e.from[mode], e.to[mode]); err != nil {
				return err
			}
		}
		for a, name := range attrNames() {
			if e.from[a] != e.to[a] && o.meta[a] == e.from[a] {
				r.Add(host.Quoted(e.path), "still has the "+name+" that should be undone")
				break
			}
		}
		return nil
	})
}
