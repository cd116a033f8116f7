package git

import (
	"context"
	"encoding/json"
	"os"
	"path"

	"golem/reconcilers/host"
	"golem/reconcilers/kit/single"
	"golem/reconcilers/port"
)

// maxSingleBackups is the most files of a checkout that are backed up individually. With more, the whole checkout is archived.
const maxSingleBackups = 100

// backUpWork backs up the local changes in a checkout that must be removed, because its clone is being undone.
func (e editor) backUpWork(ctx context.Context, now Checkout, fetched string) error {
	found, err := e.findWork(ctx, now, fetched)
	if err != nil {
		return unreadable(e.dir, err)
	}
	if found.repository != "" || len(found.files) > maxSingleBackups {
		return e.backUpWhole("a checkout with local work, whose clone was undone")
	}
	for _, path := range found.files {
		if err := e.backUp(path); err != nil {
			return err
		}
	}
	return nil
}

// backUp backs up a file or a link.
func (e editor) backUp(path string) error {
	const reason = "a local change in a checkout whose step was undone"
	n, err := e.w.Host.Observe(e.w.Dirs, path, 0)
	switch {
	case err != nil:
		return err
	case n.Type == host.File:
		return e.keep(path, n, reason, func() (*os.File, error) { return e.w.Host.OpenAt(path) })
	case n.Type == host.Link:
		return e.keep(path, n, reason, nil)
	}
	return nil
}

// displace backs up the files at and below a path, and removes it.
func (e editor) displace(top string) error {
	if err := host.Walk(e.w, top, func(path string, _ host.Node) error { return e.backUp(path) }); err != nil {
		return err
	}
	return e.removeAll(top)
}

// backUpWhole backs up the checkout, including .git, as one archive named PATH.tar.
func (e editor) backUpWhole(reason string) (err error) {
	n := host.Node{Type: host.File, Mode: 0o600, UID: e.w.Host.UID, GID: e.w.Host.GID}
	n.Hash, n.Size, err = port.StoreTree(e.w.Host, e.store, e.dir, path.Base(e.dir), e.commonDir+"/"+loginFile)
	if err != nil {
		return host.Wrap(err, "back up", e.dir)
	}
	return e.keep(e.dir+".tar", n, reason, nil)
}

// Capture archives a checkout that is about to be removed. By the time of a rollback, the remote may have lost the
// commit, or no longer exist.
func (checkouts) Capture(_ context.Context, w *port.World, store port.Store, c single.Change[Checkout]) (err error) {
	if !c.From.is() || c.To.is() {
		return nil
	}
	c.From.Saved, _, err = port.StoreTree(w.Host, store, c.Resource, ".", c.Resource+"/"+lostAndFound)
	c.Step.Inverse = host.Encode(c.From)
	return host.Wrap(err, "save", c.Resource)
}

// savedFor returns the hash of a saved tar of exactly the checkout that a rollback needs.
// It returns "" if none of the changes being rolled back saved one.
func savedFor(w *port.World, c single.Change[Checkout]) (string, error) {
	for _, s := range w.StepsSince(Kind.Sort, c.Resource) {
		if s.Before == nil || len(s.Before.Layers) == 0 || !Kind.SameContent(s.Before.Layers[0].Glyph, c.Glyph) {
			continue
		}
		var was Checkout
		if err := json.Unmarshal(s.Inverse, &was); len(s.Inverse) > 0 && err != nil {
			return "", host.Wrap(err, "read the step on", c.Resource)
		}
		sameSource := was.Source == c.To.Source && was.PrivateLogin == c.To.PrivateLogin
		isSameCheckout := was.Commit == c.To.Commit && sameSource && len(was.astray()) == 0
		if was.Saved != "" && isSameCheckout {
			return was.Saved, nil
		}
	}
	return "", nil
}
