package access

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/host/replace"
	"golem/reconcilers/port"
)

// maxGranted limits the number of paths of one recursive grant, because the journal records each path.
const maxGranted = 50_000

// below lists the files and directories below a directory, on the same file system. It skips hard-linked files in
// directories that a non-root user can write: that user may have linked a file like /etc/shadow there to gain access.
func below(ctx context.Context, w *port.World, top port.Place) ([]string, error) {
	var all []string
	root, err := w.Lstat(top.Real)
	if err != nil {
		return nil, err
	}
	var walk func(at port.Place) error
	walk = func(at port.Place) error {
		if err := ctx.Err(); err != nil {
			return err
		}
		if err := w.Enter(&at); err != nil {
			return &port.AttrError{Attr: "recursive", Summary: "Access cannot be granted recursively", Err: err}
		}
		names, err := w.Host.ReadDir(at.Real)
		if err != nil {
			return err
		}
		slices.Sort(names)
		for _, name := range names {
			path := strings.TrimSuffix(at.Real, "/") + "/" + name
			n, err := w.Lstat(path)
			if err != nil {
				return err
			}
			isUnsafeLink := n.Type == host.File && n.Links > 1 && at.Owners != nil
			mayGetEntry := (n.Type == host.File || n.Type == host.Dir) && !isUnsafeLink
			if !mayGetEntry || n.Dev != root.Dev || strings.HasPrefix(name, replace.TempPrefix) {
				continue
			}
			if all = append(all, path); len(all) > maxGranted {
				return &port.AttrError{
					Attr: "recursive", Summary: "Too many files for a recursive grant",
					Err: fmt.Errorf("there are more than %d files and directories beneath %s", maxGranted, host.Quoted(top.Real)),
				}
			}
			if n.Type == host.Dir {
				if err := walk(port.Place{Real: path, Owners: maps.Clone(at.Owners)}); err != nil {
					return err
				}
			}
		}
		return nil
	}
	return all, walk(top)
}

// belowAgain lists the files and directories below the path top, where an earlier run granted access recursively.
// It returns nil if that path is no longer a directory.
func belowAgain(ctx context.Context, w *port.World, top string) ([]string, error) {
	at, err := w.Resolve(top, false)
	if err != nil {
		return nil, err
	}
	if n, err := w.Lstat(at.Real); err != nil || n.Type != host.Dir {
		return nil, err
	}
	return below(ctx, w, at)
}
