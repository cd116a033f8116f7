package git

import (
	"archive/tar"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"

	"golem/reconcilers/host"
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
		return e.backUpWhole()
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
func (e editor) backUpWhole() (err error) {
	scratch, err := e.w.Host.ScratchDir("git")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(scratch)) }()
	f, err := os.Create(filepath.Join(scratch, "checkout.tar"))
	if err != nil {
		return host.Wrap(err, "back up", e.dir)
	}
	defer f.Close()
	sum := sha256.New()
	archive := tar.NewWriter(io.MultiWriter(f, sum))
	if err = host.Walk(e.w, e.dir, func(path string, n host.Node) error { return e.pack(archive, path, n) }); err == nil {
		err = archive.Close()
	}
	n := host.Node{Type: host.File, Mode: 0o600, UID: e.w.Host.UID, GID: e.w.Host.GID, Hash: hex.EncodeToString(sum.Sum(nil))}
	if err == nil {
		n.Size, err = f.Seek(0, io.SeekCurrent)
	}
	if err != nil {
		return host.Wrap(err, "back up", e.dir)
	}
	return e.keep(e.dir+".tar", n, "a checkout with local work, whose clone was undone", func() (*os.File, error) { return os.Open(f.Name()) })
}

// pack adds one path to an archive.
func (e editor) pack(archive *tar.Writer, path string, n host.Node) error {
	kind, ok := map[host.Type]byte{host.File: tar.TypeReg, host.Dir: tar.TypeDir, host.Link: tar.TypeSymlink}[n.Type]
	if !ok || path == e.commonDir+"/"+loginFile {
		return nil
	}
	h := &tar.Header{
		Typeflag: kind, Name: filepath.Base(e.dir) + strings.TrimPrefix(path, e.dir), Linkname: string(n.Target),
		Mode: int64(n.Mode), Uid: n.UID, Gid: n.GID, ModTime: time.Unix(0, n.Mtime), Format: tar.FormatGNU,
	}
	if n.Type != host.File {
		return archive.WriteHeader(h)
	}
	f, err := e.w.Host.OpenAt(path)
	if err != nil {
		return err
	}
	defer f.Close()
	h.Size = n.Size
	if err = archive.WriteHeader(h); err == nil {
		_, err = io.CopyN(archive, f, n.Size)
	}
	return err
}
