package command

import (
	"context"
	"slices"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/system/rpm"
	"golem/reconcilers/undo/capture"
	"golem/reconcilers/undo/changeset"
	"golem/scrolls"
	"golem/state"
)

// This file handles captured commands that change rpm's database. Their changes can only be undone until the next
// transaction. After that, golem gives them up: it neither undoes nor repairs them (docs/design/dnf.md).

const staysWithRPM = "what it changed stays, because " + changeset.RPMReason

// rpmWarnings returns the warning for a run that changed rpm's database, or nil.
func rpmWarnings(h *host.Host, g *scrolls.Glyph, out *capture.Outcome) []port.Warning {
	if !changeset.ChangesRPM(h, out.Paths) {
		return nil
	}
	return []port.Warning{{Key: g.Key, Message: "This command changes rpm's database, so golem can undo it only until dnf or rpm " +
		`changes a package again. Declare packages with the kind dnf instead, like dnf "nginx" {}.`}}
}

// settleAfterRPM plans a command's removal or next run, if rpm has worked since its recorded changes.
func settleAfterRPM(v view, to target) target {
	to.To.givesUpEarlier = true
	to.Irreversible = append(slices.Clip(to.Irreversible), staysWithRPM)
	switch {
	case runsOwnUndo(v):
	case len(v.Set) == 0:
		return target{Forget: true, Reason: "golem no longer manages it", Irreversible: to.Irreversible}
	default:
		to.Verb, to.Destroys, to.Reason = "", false, "runs "+phrase(v.Glyph)+" on the host as it is; its earlier run is not undone"
	}
	return to
}

// earlierChanges returns the recorded changes on which a command's planned run or undo builds, or nil.
func earlierChanges(w *port.World, rec *state.Record, planned State) (*Held, error) {
	if planned.givesUpEarlier {
		return nil, nil
	}
	return heldBy(w, rec)
}

// ownRPMDatabase reports whether the given runs of a command account for every change to rpm's database, from their first
// change of it until now. Their paths must be open.
func ownRPMDatabase(w *port.World, steps []*Held) bool {
	var last []changeset.Path
	for _, step := range steps {
		if changeset.RPMWorkedBetween(w.Host, last, step.paths()) {
			return false
		}
		if changeset.ChangesRPM(w.Host, step.paths()) {
			last = step.paths()
		}
	}
	worked, err := changeset.RPMWorkedSince(w, last)
	return err == nil && !worked
}

// holdRPM takes rpm's lock for the undo of a set that changes rpm's database. If that undo has become impossible, it records
// so in s, and returns a nil function.
func holdRPM(ctx context.Context, w *port.World, s *state.Step, set []changeset.Path) (unlock func(), err error) {
	if !changeset.ChangesRPM(w.Host, set) {
		return func() {}, nil
	}
	if unlock, err = rpm.Lock(ctx, w.Host); err != nil {
		return nil, err
	}
	worked, err := changeset.RPMWorkedSince(w, set)
	if worked {
		s.Stays, s.NotRestored = port.JoinReasons(s.Stays, staysWithRPM), true
	}
	if worked || err != nil {
		unlock()
		return nil, err
	}
	return unlock, nil
}
