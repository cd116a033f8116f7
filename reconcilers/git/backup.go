package git

import (
	"context"
	"os"
	"path"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
)

// maxSingleBackups is how many files of a checkout become backups of their own. More go into one archive.
const maxSingleBackups = 100

// backUpWork backs up the work in a checkout that has to go, because the step that cloned it is undone.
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

// backUpWhole backs up the checkout with its .git as one archive, under the checkout's path with ".tar".
func (e editor) backUpWhole(reason string) (err error) {
	n := host.Node{Type: host.File, Mode: 0o600, UID: e.w.Host.UID, GID: e.w.Host.GID}
	n.Hash, n.Size, err = port.StoreTree(e.w.Host, e.store, e.dir, path.Base(e.dir), e.commonDir+"/"+loginFile)
	if err != nil {
		return host.Wrap(err, "back up", e.dir)
	}
	return e.keep(e.dir+".tar", n, reason, nil)
}
