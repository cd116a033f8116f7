package apt

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/host/replace"
	"golem/reconcilers/kinds/apt/txn"
	"golem/reconcilers/system/aptget"
	"golem/reconcilers/system/dpkg"
	"golem/reconcilers/undo/watch"
	"golem/state"
)

// A failing script leaves its package half installed, and apt then refuses all work until the package is reinstalled.
// This file has the last resorts for when an ordinary installation fails too (docs/design/packages.md).

// copyOf returns the path for a .deb file rebuilt from an installed package. The file is deleted with the logs of s.
func copyOf(logs state.Logs, s *state.Step, resource string) string {
	return logs.File(state.StepFile(s.ID, strings.ReplaceAll(resource, ":", "_")+".deb"))
}

// copyUnavailable rebuilds a .deb file from the installed files, for each version that tx removes or replaces and that
// cannot be downloaded. It skips the copy if disk space is short: the plan has already warned that there is no undo.
func (v view) copyUnavailable(s *state.Step, tx *txn.Transaction) error {
	const mostOfRoom = 4 // use at most a quarter of the free space; the backups need the rest
	for _, e := range tx.Effects {
		p := v.db.Packages[e.Resource]
		isUnavailable := e.From.Installed() && !e.Stays() && e.Back == nil
		if !isUnavailable || p == nil || v.w.Host.Running == "" {
			continue
		}
		r, err := p.NewRepack(v.w.Host)
		if err == nil && r.Size() < watch.Room(v.w.Host)/mostOfRoom {
			err = writeCopy(r, copyOf(v.w.Logs(), s, e.Resource))
		}
		if err != nil {
			return fmt.Errorf("copy the package %s: %w", e.Resource, err)
		}
	}
	return nil
}

// writeCopy writes a rebuilt .deb file atomically.
func writeCopy(r *dpkg.Repack, file string) error {
	f, err := os.OpenFile(file+".new", os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	if err := errors.Join(r.Write(f), f.Sync(), f.Close()); err != nil {
		return errors.Join(err, os.Remove(f.Name()))
	}
	return os.Rename(f.Name(), file)
}

// useCopies makes the undo install from the .deb files that copyUnavailable rebuilt, and reports whether there are any.
func (r *restorer) useCopies(s *state.Step) (some bool, err error) {
	for resource, t := range r.targets {
		file, err := filepath.Abs(copyOf(r.w.Logs(), s, resource))
		if err == nil {
			_, err = os.Stat(file)
		}
		if host.NoDir(err) {
			continue
		}
		if err != nil {
			return false, fmt.Errorf("find the copy of %s: %w", resource, err)
		}
		t.Back, t.GivenUp, some = &txn.Deb{File: file}, false, true
	}
	return some, nil
}

// asideSuffix is appended to a script's name to disable it. dpkg deletes such a file after unpacking the package.
const asideSuffix = "-aside"

// failingScripts returns the removal scripts of the half installed packages that are to be installed.
func (r *restorer) failingScripts() ([]string, error) {
	files, err := dpkg.InfoFiles(r.w.Host)
	var paths []string
	for resource, t := range r.targets {
		p := r.db.Packages[resource]
		isHalfInstalled := p != nil && p.Status == dpkg.HalfInstalled
		if !isHalfInstalled || !t.Installed() || t.GivenUp {
			continue
		}
		for _, f := range files {
			f.Kind = strings.TrimSuffix(f.Kind, asideSuffix) // a killed undo may have left the script renamed
			if f.Kind == "postrm" && slices.Contains(p.Info(), f.Owner) {
				paths = append(paths, f.Path())
			}
		}
	}
	return paths, err
}

// moveScript renames a file of dpkg's database, if it is there.
func (r *restorer) moveScript(from, to string) error {
	r.w.Forget()
	n, err := r.w.Host.Observe(r.w.Dirs, from, host.MaxEditSize)
	if err != nil || n.Type != host.File {
		return err
	}
	isMoved := func(_ string, is host.Node) bool { return is.SameContent(n) }
	return r.w.PutFiles(r.ctx, r.keep, []replace.PathNode{{Path: to, Node: n}, {Path: from, Node: host.Nothing()}}, isMoved)
}

// rescue retries a failed undo that left packages half installed. The retry uses the rebuilt .deb files, and disables the
// postrm of those packages: dpkg would run it as in an upgrade, and installs a fresh copy anyway.
func (r *restorer) rescue(s *state.Step, failure error) error {
	if _, isStuck := errors.AsType[*stuckError](failure); !isStuck || !r.interrupted() {
		return failure
	}
	hasCopies, err := r.useCopies(s)
	if err != nil {
		return errors.Join(failure, err)
	}
	scripts, err := r.failingScripts()
	if err != nil || (!hasCopies && len(scripts) == 0) {
		return errors.Join(failure, err)
	}
	for _, script := range scripts {
		err = errors.Join(err, r.moveScript(script, script+asideSuffix))
	}
	if err == nil {
		err = r.run()
	}
	for _, script := range scripts {
		err = errors.Join(err, r.moveScript(script+asideSuffix, script))
	}
	return err
}

// A stuckError means that an undo could not restore all packages within maxRounds.
type stuckError struct {
	error
	// byScript is set if the last error came from a maintainer script.
	byScript bool
}

func (e *stuckError) Unwrap() error { return e.error }

// Retryable returns false for a failing script, which was already retried in each round.
func (e *stuckError) Retryable() bool { return !e.byScript && host.Retryable(e.error) }

// A finalError is a failed transaction that golem does not retry. After the script of a removal has failed, golem would have to
// reinstall the package and start its services before each attempt. A migration would run again on half-migrated data.
type finalError struct{ error }

func (e *finalError) Unwrap() error { return e.error }

// Retryable returns false; see host.Retryable.
func (*finalError) Retryable() bool { return false }

// markScriptError returns a finalError if a removal script has failed, or any script of a transaction that migrates data.
func markScriptError(tx *txn.Transaction, err error) error {
	refused, isRefusal := errors.AsType[*aptget.Error](err)
	killed, isCommand := errors.AsType[*host.CommandError](err)
	mayHaveRunScript := (isRefusal && refused.Script() != "") || (isCommand && killed.Code < 0)
	isRemovalScript := isRefusal && refused.IsRemovalScripts()
	if isRemovalScript || (mayHaveRunScript && slices.ContainsFunc(tx.Effects, migratesData)) {
		return &finalError{err}
	}
	return err
}
