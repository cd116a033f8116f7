package upgrade

import (
	"context"

	"golem/reconcilers/port"
	"golem/reconcilers/port/readback"
	"golem/reconcilers/system/aptget"
)

// ReadBack implements port.Reconciler.
func (Reconciler) ReadBack(ctx context.Context, w *port.World, r *port.Reading) error {
	record, err := RecordOf(r.Step)
	if err != nil || len(record.Packages) == 0 {
		return err
	}
	db, err := aptget.ReadDpkg(ctx, w.Host)
	if err != nil {
		return err
	}
	for _, p := range record.Packages {
		from, to := port.Sides(r, p.From, p.To)
		switch is := db.State(p.Name); {
		case from == to || is.InstalledVersion() != from || is.Unfinished():
		case from == "":
			r.Add("the package "+p.Name, readback.StillMissing)
		default:
			r.Add("the package "+p.Name, "still has the version "+from)
		}
	}
	return nil
}
