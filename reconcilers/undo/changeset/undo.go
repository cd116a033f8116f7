package changeset

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"time"

	"golem/reconcilers/host"
	"golem/reconcilers/host/replace"
	"golem/reconcilers/port"
	"golem/reconcilers/system/passwd"
	"golem/state"
)

// Backups returns the journal entries for the paths that the undo backs up. KeepBack stores their content.
func (r *Return) Backups() []state.Kept {
	all := make([]state.Kept, len(r.Foreign))
	for i, p := range r.Foreign {
		all[i] = port.KeptNote(string(p.Path), p.Before, r.reasons[p.Path])
	}
	return all
}

// LostOriginals lists the old files that Put saves as backups instead of restoring, because something else is at their path.
func (r *Return) LostOriginals() []state.Kept {
	all := make([]state.Kept, len(r.Lost))
	for i, p := range r.Lost {
		all[i] = port.KeptNote(string(p.Path), p.After, host.PlaceTaken(p.Before.Type))
	}
	return all
}

// Put applies the undo to the host. The caller must already have stored the backups in the journal.
func (r *Return) Put(ctx context.Context, h *host.Host, blobs host.Blobs, keep replace.Keeper, around func(string, host.Node) host.Node) error {
	defer h.ForgetNames()
	for _, p := range r.Lost {
		var open func() (*os.File, error)
		if p.After.Src != nil {
			open = func() (*os.File, error) { return fileOf(p.After) }
		}
		if err := keep(string(p.Path), p.After, host.PlaceTaken(p.Before.Type), open); err != nil {
			return err
		}
	}
	b := replace.NewBatch(h, blobs, keep, len(r.Paths))
	defer b.Close()
	for _, at := range r.sockets {
		if err := host.Remove(b.Dirs, at); err != nil { // left behind by a stopped service; a socket needs no backup
			return err
		}
	}
	b.Around = around
	if err := run(ctx, b, r.Paths, r.known); err != nil {
		return fmt.Errorf("undo: %w", err)
	}
	return nil
}

// Finish stops the given units and applies the undo. It first recomputes the undo if files may have changed since
// planning: a unit was stopped, or the caller sets ran because it has run a program. It returns the undo that it
// applied.
func (r *Return) Finish(ctx context.Context, w *port.World, keep replace.Keeper, stops []string, ran bool) (*Return, error) {
	if err := r.stopUnits(ctx, w, stops); err != nil {
		return nil, err
	}
	if slices.ContainsFunc(r.Paths, func(p Path) bool { return IsAccounts(string(p.Path)) }) {
		unlock, err := passwd.Lock(ctx, w.Host)
		if err != nil {
			return nil, err
		}
		defer unlock()
	}
	if !ran && len(stops) == 0 {
		return r, r.Put(ctx, w.Host, w.Blobs, keep, w.Around)
	}
	if err := Undo(ctx, w, keep, r.Links, Rules{Mode: Plain}); err != nil {
		return nil, err
	}
	rules := r.rules
	rules.Data = slices.Concat(rules.Data, r.DataPaths())
	again, err := Plan(w, r.set, rules)
	if err != nil {
		return nil, err
	}
	if err := again.backUp(w.Host, keep, r); err != nil {
		return nil, err
	}
	again.known = r.known
	return again, again.Put(ctx, w.Host, w.Blobs, keep, w.Around)
}

// LeaveRewritten excludes a file from the undo if it was edited after the installation, and a package's removal script
// has now rewritten it. Only the tool that writes such a file knows its correct content.
func (r *Return) LeaveRewritten(w *port.World) error {
	r.rules.Regenerated = map[string]bool{}
	for _, p := range r.Paths {
		at := string(p.Path)
		if !slices.Contains(r.merged, at) {
			continue
		}
		now, err := Look(w.Host, w.Dirs, at)
		if err != nil {
			return err
		}
		r.rules.Regenerated[at] = now.Type == host.File && !OnlyAdds(w, at, p.Before, now)
	}
	return nil
}

// backUp saves the files that need a backup (r.Foreign). It skips those already saved, with the same content, for the
// earlier plan of this undo.
func (r *Return) backUp(h *host.Host, keep replace.Keeper, earlier *Return) error {
	saved := Index(earlier.Foreign)
	for _, p := range r.Foreign {
		at := string(p.Path)
		if was := saved[at]; was != nil && was.Before.SameContent(p.Before) {
			continue
		}
		var open func() (*os.File, error)
		if p.Before.Type == host.File {
			open = func() (*os.File, error) { return h.OpenAt(at) }
		}
		if err := keep(at, p.Before, r.reasons[p.Path], open); err != nil {
			return err
		}
	}
	return nil
}

// Undo plans and applies the undo of a change set, even if the set was only partly applied. It first stops the services
// whose files it removes.
func Undo(ctx context.Context, w *port.World, keep replace.Keeper, set []Path, rules Rules) error {
	if len(set) == 0 {
		return nil
	}
	b := replace.NewBatch(w.Host, w.Blobs, keep, len(set))
	defer b.Close()
	for i := range set {
		p := &set[i]
		if err := b.ClearTemp(replace.Reversal{Path: string(p.Path), Before: p.Before, After: p.After, Temp: p.Temp}); err != nil {
			return err
		}
	}
	r, err := Prepare(ctx, w, set, rules)
	if err != nil {
		return err
	}
	if err := r.Do(ctx, w, keep); err != nil {
		return err
	}
	return RegenerateUnwatched(ctx, w, keep, r.StaleFiles())
}

// Prepare is like Plan, for an undo that is applied immediately. It stops the services whose files are removed, and
// then plans again.
func Prepare(ctx context.Context, w *port.World, set []Path, rules Rules) (*Return, error) {
	r, err := Plan(w, set, rules)
	if err != nil {
		return nil, err
	}
	stops, err := r.Running(ctx, w)
	if err == nil {
		err = r.stopUnits(ctx, w, stops)
	}
	if err == nil && len(stops) > 0 {
		return Plan(w, set, rules)
	}
	return r, err
}

// Do makes the backups for an undo from Prepare, and applies it.
func (r *Return) Do(ctx context.Context, w *port.World, keep replace.Keeper) error {
	saved, err := r.backUpTrees()
	if err == nil {
		err = r.backUp(w.Host, keep, &Return{Foreign: saved})
	}
	if err != nil {
		return err
	}
	r.Know(r.Foreign...)
	r.knowOwnWork()
	around := r.rules.Around
	if around == nil {
		around = w.Around
	}
	return r.Put(ctx, w.Host, w.Blobs, keep, around)
}

// Know marks files as needing no separate backup, for example because their whole directory has been saved.
func (r *Return) Know(paths ...Path) {
	if r.known == nil {
		r.known = map[host.Bytes]string{}
	}
	for _, p := range paths {
		r.known[p.Path] = p.Before.Hash
	}
}

// knowOwnWork marks files as needing no backup if the undo removes only the program's own content from them.
func (r *Return) knowOwnWork() {
	own := Index(r.set)
	for _, p := range r.Paths {
		at := string(p.Path)
		isUntouched := own[at] != nil && p.Before.SameContent(own[at].After)
		if r.rules.IsLogged || isUntouched || r.losesOwnLines[at] {
			r.Know(p)
		}
	}
}

// maxLoose is the most files of one data directory that are backed up individually.
const maxLoose = 10

// backUpTrees backs up each large data directory that the undo removes as one entry, and returns the paths that this
// covers. It skips configuration, which is more useful as single files, and /opt, which also holds the program.
func (r *Return) backUpTrees() ([]Path, error) {
	if r.rules.KeepTree == nil {
		return nil, nil
	}
	var saved []Path
	changes := Index(r.Paths)
	for _, d := range r.Data {
		files := slices.DeleteFunc(slices.Clone(r.Foreign), func(p Path) bool { return !host.Beneath(string(p.Path), d.Path) })
		dir := changes[d.Path]
		isRemoved := dir != nil && dir.After.Type == host.Absent
		isOnlyData := !IsSystem(d.Path) && !Within(d.Path, "/opt")
		if !isRemoved || len(files) <= maxLoose || !isOnlyData {
			continue
		}
		if err := r.rules.KeepTree(d.Path, dataReason); err != nil {
			return nil, fmt.Errorf("back up the data in %s: %w", host.Quoted(d.Path), err)
		}
		saved = append(saved, files...)
	}
	return saved, nil
}

// Refresh rebuilds the shared library cache with ldconfig.
func Refresh(ctx context.Context, h *host.Host, timeout time.Duration) error {
	program, err := exec.LookPath("ldconfig")
	if err != nil && h.Exec == nil {
		return nil //nolint:nilerr // a host without it has no such cache
	}
	_, err = h.Do(ctx, host.Command{Argv: []string{program}, Changes: true, Timeout: timeout})
	return err
}
