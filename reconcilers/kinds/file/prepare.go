package file

import (
	"context"
	"fmt"
	"path"
	"slices"

	"golem/reconcilers/host"
	"golem/reconcilers/host/replace"
	"golem/reconcilers/kit/place"
	"golem/reconcilers/port"
)

// Prepare implements port.Reconciler. It finds the parent directories to create, and obstacles that would make the
// change fail halfway.
func (s Reconciler) Prepare(ctx context.Context, w *port.World, t *port.Turn) error {
	if err := s.replanIfStale(ctx, w, t); err != nil || t.Step == nil {
		return err
	}
	if err := awaitFile(w, t); err != nil {
		return err
	}
	if err := awaitPackage(w, t); err != nil {
		return err
	}
	if err := requireValidators(w, t); err != nil {
		return err
	}
	if err := refuseHarms(w, t); err != nil {
		return err
	}
	describeUsualMode(t)
	if dist := distOf(t); dist != nil {
		w.SetPlanned(dist.Path, dist.To)
	}
	describeInstallers(w, t)
	warnOfBoot(w, t)
	warnOfRivals(w, t)
	warnOfRuntimeDirectory(t)
	warnOfMaskedACL(w, t)
	warnOfUnwritableInHome(w, t)
	if !t.ByProduct() {
		if err := updateLedger(w, t); err != nil {
			return err
		}
	}
	sh := t.Replacement
	if t.LastWave && sh.From.Type == host.Dir && sh.To.Type == host.Absent {
		if gone, err := goneAlready(w, t); err != nil || gone {
			return err
		}
		if err := planEmptied(w, t); err != nil {
			return err
		}
		if left, err := s.leftIn(w, t); err != nil || left {
			return err
		}
	}
	if sh.Way() != replace.WayNone {
		err := prepareChange(w, t)
		if err != nil && t.ByProduct() {
			leaveForNow(w, t, err)
		} else if err != nil {
			return err
		}
	}
	w.Overlay[sh.Path] = &sh.To // point into the planned change, to avoid copying the node
	if w.Applying && sh.Way() == replace.WayNone {
		w.Overlay[sh.Path] = &sh.From // the path is unchanged, and only the observed node has all fields that an undo needs, like mtime
	}
	return nil
}

// replanIfStale plans t again if its path, or the package or user that created the path, changes earlier in the run.
func (s Reconciler) replanIfStale(ctx context.Context, w *port.World, t *port.Turn) error {
	if t.BroughtBy != "" {
		there, err := place.BringerThere(w, t.BroughtBy)
		if err != nil {
			return err
		}
		if there != t.BringerThere { // the package is installed or removed earlier in the run
			again, err := s.Turn(ctx, w, t.Request)
			if err != nil {
				return err
			}
			*t = *again
		}
	}
	if t.Step == nil || t.ByProduct() {
		return nil
	}
	n, ok := w.Planned(t.Resource)
	if !ok && goneAbove(w, t.Resource) {
		n, ok = host.Nothing(), true
	}
	if ok && !host.SameNode(n, t.Replacement.From) {
		// Earlier in the run, the path is created as a parent directory, or a directory that contains it is purged.
		r := t.Request
		r.Foreseen = n
		again, err := s.Turn(ctx, w, r)
		if err != nil {
			return err
		}
		*t = *again
	}
	return nil
}

// prepareChange checks that the change is possible, and finds the parent directories to create.
func prepareChange(w *port.World, t *port.Turn) error {
	sh := t.Replacement
	if sh.From.Type == host.Dir && sh.To.Type != host.Dir && !t.LastWave {
		if err := checkReplaced(w, t); err != nil {
			return err
		}
	}
	if err := host.CheckFlags(sh.Path, sh.From); err != nil {
		return err
	}
	if err := place.FindParents(w, t); err != nil {
		return err
	}
	if err := checkParents(w, sh); err != nil {
		return err
	}
	return place.CheckWritable(w, t)
}

// checkReplaced refuses to remove or replace a directory that has contents or is planned to get some. With purge =
// true, contents are allowed.
func checkReplaced(w *port.World, t *port.Turn) error {
	sh := t.Replacement
	if sh.From.Aside != "" {
		return checkAside(w, sh.Path)
	}
	switch inside := foreseenIn(w, sh.Path); {
	case inside != "" && sh.To.Type == host.Absent:
		return fmt.Errorf("%s is to hold %s, so it cannot be removed; apply the scroll once without this, and then with it",
			host.Quoted(sh.Path), host.Quoted(inside))
	case inside != "":
		return fmt.Errorf("%s is to hold %s, so it cannot be a %s; declare another path", host.Quoted(sh.Path), host.Quoted(inside), sh.To.Type)
	}
	names, err := w.Names(sh.Path)
	switch {
	case err != nil || len(names) == 0:
		return err
	case slices.ContainsFunc(t.Set, isNothing):
		return fmt.Errorf("%w; purge = true removes it all the same", notEmpty(w, sh.Path, names))
	}
	return notEmpty(w, sh.Path, names)
}

// foreseenIn returns a path beneath dir that will exist after the changes planned so far, or "".
func foreseenIn(w *port.World, dir string) string {
	first := ""
	for p, n := range w.Overlay {
		isInside := n.Type != host.Absent && host.Beneath(p, dir)
		if isInside && (first == "" || p < first) {
			first = p
		}
	}
	return first
}

// notEmpty returns the error for replacing a non-empty directory. If golem itself will remove all the contents, but
// only at the end of the run, the error advises the user to apply the change in two runs.
func notEmpty(w *port.World, dir string, names []string) error {
	stays := func(name string) bool {
		p := path.Join(dir, name)
		made, ok := w.MadeDir(p)
		isCreatedParent := ok && made.Made
		return w.Needed(p) || (!isCreatedParent && !w.HasPathRecord(p))
	}
	if slices.ContainsFunc(names, stays) {
		return fmt.Errorf("%s is not empty: it holds %s", host.Quoted(dir), port.SomeNames(names))
	}
	return fmt.Errorf("%s holds %s, which golem created and removes only at the end of a run; "+
		"apply the scroll once without what is declared at %[1]s, and then with it",
		host.Quoted(dir), port.SomeNames(names))
}
