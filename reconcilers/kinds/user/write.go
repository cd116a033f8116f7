package user

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/host/replace"
	"golem/reconcilers/port"
	"golem/reconcilers/system/passwd"
	"golem/state"
)

// editFiles edits the account files under the lock that the host's tools use, and writes only the changed files.
// edit receives the current lines, and may be called twice.
func editFiles(ctx context.Context, w *port.World, store port.Store, step *state.Step, edit func(passwd.Lines)) error {
	b := replace.NewBatch(w.Host, w.Blobs, port.KeeperFor(store, step), 1)
	defer b.Close()
	for _, file := range passwd.AllFiles {
		if err := b.ClearStale(file, replace.TempNameAfter(file)); err != nil {
			return err
		}
	}
	now, next, _, err := edited(w, edit)
	if err != nil || maps.EqualFunc(now, next, slices.Equal[[]string]) {
		return err
	}
	unlock, err := passwd.Lock(ctx, w.Host)
	if err != nil {
		return err
	}
	defer unlock()
	defer w.Host.ForgetNames()
	now, next, nodes, err := edited(w, edit)
	if err != nil {
		return err
	}
	if err := clearToolFiles(w); err != nil {
		return err
	}
	for _, file := range passwd.AllFiles {
		if slices.Equal(now[file], next[file]) {
			continue
		}
		err := b.Put(ctx, file, replace.TempNameAfter(file), func(s *replace.Replacement) {
			s.Write([]byte(strings.Join(append(next[file], ""), "\n")), w.Host.UID, w.Host.GID)
			s.Known = nodes[file].Hash // no backup is needed, because the journal already has the changed lines
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// edited reads the account files, and returns their lines before and after an edit.
func edited(w *port.World, edit func(passwd.Lines)) (now, next passwd.Lines, nodes map[string]host.Node, err error) {
	if now, nodes, err = passwd.ReadFiles(w); err != nil {
		return nil, nil, nil, err
	}
	next = passwd.Lines{}
	for file, lines := range now {
		next[file] = slices.Clone(lines)
	}
	edit(next)
	return now, next, nodes, nil
}

// clearToolFiles removes the lock files and temporary copies that a killed tool, like useradd, left next to the account
// files. The caller holds the lock that all such tools take, so none of them is running.
func clearToolFiles(w *port.World) error {
	d := w.Host.NewDirs()
	defer d.Close()
	for _, file := range passwd.AllFiles {
		if err := errors.Join(host.Remove(d, file+".lock"), host.Remove(d, file+"+")); err != nil {
			return err
		}
	}
	return nil
}

// runTool runs an account tool like useradd, and clears the cache of user and group names.
func runTool(ctx context.Context, w *port.World, argv ...string) error {
	defer w.Host.ForgetNames()
	_, err := w.Host.Do(ctx, host.Command{Argv: argv, Changes: true, Timeout: w.Timeout})
	return err
}
