package dnf

import (
	"cmp"
	"context"
	"errors"
	"os"
	"slices"
	"strings"

	"golem/internal/lists"
	"golem/internal/pattern"
	"golem/reconcilers/host"
	"golem/reconcilers/host/replace"
	"golem/reconcilers/port"
	"golem/reconcilers/system/libdnf"
	"golem/reconcilers/system/rpm"
	"golem/reconcilers/system/systemd"
)

// workOf returns the last turn of a batch with the batch's transaction, or nil if that is empty.
func workOf(outs []*port.Turn) (*port.Turn, *transaction) {
	last := outs[len(outs)-1]
	if tx := turnOf(last).tx; tx != nil && !tx.isEmpty() {
		return last, tx
	}
	return nil, nil
}

// Capture implements port.Reconciler. It saves the files of the packages that go, and the paths that those cannot bring back.
func (Reconciler) Capture(ctx context.Context, w *port.World, store port.Store, outs []*port.Turn) error {
	last, tx := workOf(outs)
	if tx == nil {
		return nil
	}
	w.Forget()
	if err := keepPackages(ctx, w, store, tx); err != nil {
		return err
	}
	surveys, err := surveyAll(ctx, w, tx)
	if err != nil {
		return err
	}
	originals := newOriginals(w)
	for _, s := range surveys {
		if s.From.Files, err = s.store(store); err != nil {
			return err
		}
		if s.From.Dirs, s.From.OwnUnits = s.dirs, s.ownUnits; len(s.To) == 0 {
			s.From.Units = s.units
		}
		if err := originals.complete(s); err != nil {
			return err
		}
	}
	originals.commit(last)
	last.Step.Inverse = host.Encode(tx)
	return nil
}

// keepPackages downloads the files of the leaving packages into the journal.
func keepPackages(ctx context.Context, w *port.World, store port.Store, tx *transaction) (err error) {
	if len(tx.downloads) == 0 {
		return nil
	}
	dir, err := w.Host.ScratchDir("rpms")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	request := libdnf.Request{Verb: libdnf.Download, Repositories: &libdnf.Repositories{Skip: tx.dead}, Erase: tx.downloads, Dir: dir}
	reply, err := libdnf.Call(ctx, w, request, "keeping "+namesOf(tx.downloads))
	if err != nil {
		return host.Wrap(err, "keep a copy of", namesOf(tx.downloads))
	}
	for _, p := range tx.downloads {
		kept := tx.changeOf(p.Name).From.Packages.find(p)
		kept.WasHidden = slices.Contains(reply.Excluded, p.NEVRA())
		if kept.Blob, err = storeFile(store, reply.Files[p.NEVRA()]); err != nil {
			return host.Wrap(err, "keep a copy of", p.NEVRA())
		}
	}
	return nil
}

func storeFile(store port.Store, file string) (hash string, err error) {
	f, err := os.Open(file)
	if err != nil {
		return "", err
	}
	defer f.Close()
	return store.PutFile(f, "")
}

func namesOf(packages versions) string {
	var names []string
	for _, p := range packages {
		names = append(names, p.Name)
	}
	return port.SomeNames(lists.Union(names))
}

// Enact implements port.Reconciler.
func (Reconciler) Enact(ctx context.Context, w *port.World, store port.Store, outs []*port.Turn) (int, error) {
	last, tx := workOf(outs)
	if planned := turnOf(outs[0]).tx; planned != nil {
		warn(outs[0], planned.unplanned)
	}
	if tx == nil {
		return -1, nil
	}
	reply, err := tx.execute(ctx, w, port.KeeperFor(store, last.Step, outs...))
	warn(outs[0], failedTriggers(reply))
	if err == nil && len(reply.Errors) > 0 {
		err = scriptletFailure(reply)
	}
	if err == nil && tx.isUnplanned {
		err = tx.tellResult(ctx, w, outs)
	}
	if err == nil {
		return -1, nil
	}
	failure, _ := errors.AsType[*libdnf.Failure](err)
	isAtFault := func(out *port.Turn) bool {
		name := turnOf(out).name
		return failure != nil && (failure.Want == name || slices.ContainsFunc(reply.Errors, func(text string) bool { return strings.HasSuffix(text, " "+name) }))
	}
	at := slices.IndexFunc(outs, isAtFault)
	if at < 0 {
		at = max(0, slices.IndexFunc(outs, func(out *port.Turn) bool { return turnOf(out).acts() }))
	}
	return at, err
}

func warn(out *port.Turn, messages []string) {
	for _, message := range messages {
		out.Warnings = append(out.Warnings, port.Warning{Message: message})
	}
}

var failedTrigger = pattern.Of(`%\w*trigger\w*\(.*\) scriptlet failed.*`)

// failedTriggers returns a warning for each trigger that has failed. A trigger belongs to another package than the one that
// sets it off, so the transaction stands.
func failedTriggers(reply libdnf.Reply) (warnings []string) {
	for _, line := range failedTrigger().FindAllString(strings.Join(reply.Output, "\n"), -1) {
		warnings = append(warnings, "rpm went on after a trigger had failed: "+line+".")
	}
	return lists.Union(warnings)
}

func scriptletFailure(reply libdnf.Reply) error {
	return &libdnf.Failure{Kind: libdnf.Failed, Message: strings.Join(slices.Compact(reply.Errors), "; "), Output: reply.Output}
}

// execute runs the transaction, compares rpm's database with it, and corrects the files and units.
// A scriptlet that fails without stopping its package is only in the Reply.
func (tx *transaction) execute(ctx context.Context, w *port.World, keep replace.Keeper) (reply libdnf.Reply, err error) {
	ctx = context.WithoutCancel(ctx) // the files must be corrected once dnf has run
	w.Forget()
	defer w.Forget()
	surveys, err := surveyAll(ctx, w, tx)
	for _, s := range surveys {
		err = cmp.Or(err, s.backUp(keep))
	}
	if err == nil {
		err = systemd.ClearStartLimits(ctx, w, restartedUnits(surveys)...)
	}
	if err == nil {
		err = switchStreams(ctx, w, keep, tx.Enables, true)
	}
	if err != nil {
		return reply, err
	}
	reply, err = tx.run(ctx, w)
	if err == nil {
		err = tx.verify(ctx, w)
	}
	if err != nil && len(reply.Errors) > 0 {
		err = scriptletFailure(reply)
	}
	if err != nil {
		return reply, err
	}
	tx.surveys = surveys
	for _, s := range surveys {
		changesConfig, err := s.correct(ctx, keep)
		if err == nil {
			err = s.correctUnits(ctx, changesConfig)
		}
		if err != nil {
			return reply, err
		}
	}
	return reply, errors.Join(switchStreams(ctx, w, keep, tx.Resets, false), tx.dropKeys(ctx, w))
}

// run has the driver change the packages and their reasons. Damaged packages get a second transaction, because dnf would
// take their installation for a downgrade of the other listed version.
func (tx *transaction) run(ctx context.Context, w *port.World) (all libdnf.Reply, _ error) {
	r, repair := libdnf.Request{Verb: libdnf.Run, Keys: tx.Imports}, libdnf.Request{Verb: libdnf.Run}
	for _, c := range tx.Changes {
		r.Add, r.Erase = append(r.Add, c.To.without(c.From.Packages)...), append(r.Erase, c.From.Packages.without(c.To).bare()...)
		repair.Add, repair.Reasons = append(repair.Add, c.again...), append(repair.Reasons, c.again.bare()...)
		if !c.To.sameWithReasons(c.From.Packages) {
			r.Reasons = append(r.Reasons, c.To.bare()...)
		}
	}
	if slices.ContainsFunc(r.Add, func(p libdnf.Package) bool { return p.Blob == "" }) {
		r.Repositories = &libdnf.Repositories{Skip: tx.dead}
	}
	for _, request := range []libdnf.Request{r, repair} {
		changing := slices.Concat(request.Erase, request.Reasons)
		if len(changing) == 0 {
			continue
		}
		reply, err := libdnf.Call(ctx, w, request, "running dnf for "+namesOf(changing))
		w.Forget()
		w.Host.ForgetNames() // scriptlets add users
		w.Host.UnitFilesChanged = w.Host.UnitFilesChanged || len(tx.results()) > 0
		systemd.Invalidate(w)
		if all.Errors, all.Output = append(all.Errors, reply.Errors...), append(all.Output, reply.Output...); err != nil {
			return all, err
		}
	}
	return all, nil
}

// verify returns an error unless rpm and dnf list each package as planned. dnf's exit code does not tell.
func (tx *transaction) verify(ctx context.Context, w *port.World) error {
	v, err := look(ctx, w)
	if err != nil {
		return err
	}
	for _, c := range tx.Changes {
		switch now := v.installed.packages[c.Name]; {
		case !now.same(c.To):
			return &port.MismatchError{Subject: "the package " + c.Name, Difference: "rpm lists " + cmp.Or(now.text(), "no version") + ", and not " + cmp.Or(c.To.text(), "none")}
		case !now.sameWithReasons(c.To):
			return &port.MismatchError{Subject: "the package " + c.Name, Difference: "dnf has the reason " + now[0].Reason + ", and not " + c.To[0].Reason}
		}
	}
	return nil
}

func (tx *transaction) dropKeys(ctx context.Context, w *port.World) error {
	v, err := look(ctx, w)
	for _, k := range tx.Drops {
		if err == nil && v.installed.keys[k.ID] {
			_, err = w.Host.Change(ctx, w.Timeout, "rpm", "--erase", "--allmatches", rpm.KeyName+"-"+k.ID)
		}
	}
	return err
}
