package capture

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/system/passwd"
	"golem/reconcilers/undo/changeset"
)

// A staged holds the location, in the sandbox's overlay, of a changed file that is not on the host yet.
type staged struct {
	in   *tree  // the new directory that is or contains the path; may be nil
	file string // the new file; valid while the overlays are mounted
}

func stagedAt(p *changeset.Path) staged {
	s, _ := p.Staged.(staged) // unset if the path was loaded from a saved plan
	return s
}

// Options configures how Run runs a command on a copy of the host.
type Options struct {
	// Reach lists directories of the real host that the command may change directly.
	Reach []string
	// Only limits the captured changes to these directories. If it is empty, all changes are captured.
	Only []string
	// Replaces lists the file changes of the command's previous version, and Blobs has their content. Run undoes them
	// in the copy of the host before the command starts.
	Replaces []changeset.Path
	Blobs    host.Blobs
	// TakeOff is an optional precomputed undo of the changes in the field Replaces. If it is nil, Run computes the undo itself.
	// If it is empty, nothing is undone.
	TakeOff *changeset.Return
	// Stopped lists running units that belong to the command's previous version. The sandbox's systemctl reports them as stopped.
	Stopped []string
	// Counts is an optional filter for the changes to apply. It receives each changed path and its state on the real host.
	Counts func(at string, before host.Node) bool
	// Packages allows the command to change packages.
	Packages bool
}

// An Outcome lists a command's changes. After Run they are not yet applied to the host, and the caller must call Close.
// Plan files store it as JSON.
type Outcome struct {
	// Paths lists the changes relative to the real host. Each directory comes before its contents.
	Paths []changeset.Path `json:"Paths"`
	// Held lists the changes that a later undo must revert: those in Paths, combined with those of the command's earlier runs.
	Held []changeset.Path `json:"Held"`
	// ByHooks lists the paths that the host's apt hooks wrote, sorted. They are applied, but never undone.
	ByHooks []host.Bytes `json:"ByHooks,omitempty"`
	// Rewritten lists the files that the command wrote without changing them.
	Rewritten []changeset.Path `json:"Rewritten,omitempty"`
	// Closed lists the mount points that were read-only for the command because they had no overlay.
	Closed []string `json:"Closed"`
	// Ended names the processes that the command left running.
	Ended []string `json:"Ended"`
	// Units lists the command's systemctl calls, and Actions their net effect on each unit. Dropped lists the calls that golem
	// never repeats on the real host, like "reboot".
	Units   []string     `json:"Units"`
	Actions []UnitAction `json:"Actions,omitempty"`
	Dropped []string     `json:"Dropped,omitempty"`
	// Transient lists the files that the command wrote in /run. They are not applied to the host.
	Transient []string `json:"Transient,omitempty"`
	// Outside is the number of changes that were discarded because of Options.Only.
	Outside int `json:"Outside"`
	// Libraries is true if the shared library cache must be rebuilt.
	Libraries bool `json:"Libraries"`
	// Packages are the packages that the command installed by name; nil if it left dpkg's database alone.
	Packages []string `json:"Packages"`
	// Versions lists all packages that the command installed, upgraded or removed. Logged has the lines that it added
	// to the package logs.
	Versions []PackageChange `json:"Versions,omitempty"`
	Logged   []LogLines      `json:"Logged,omitempty"`
	// OfPackages has the paths that the plan does not list one by one, because they came with a package. It is set when the
	// plan's text is built.
	OfPackages map[string]bool `json:"OfPackages,omitempty"`
	// Failed describes the command's failure, if the user may still choose to keep its changes. It is "" on success.
	Failed string `json:"Failed,omitempty"`
	// Gaps describes the changes that golem could not record while a command ran without a sandbox.
	Gaps []string `json:"Gaps,omitempty"`
	// Kernel has the previous values of the sysctls, mounts and so on that a command changed while it ran without a sandbox.
	Kernel Kernel `json:"Kernel,omitempty"`
	// Began is a time just before the command started, in Unix nanoseconds. It is set for a command without a sandbox.
	Began int64 `json:"-"`

	cage    *cage
	scratch string
	held    bool
	unlocks []func()
}

// Run runs a command on a copy of the host, and returns its changes without applying them.
func Run(ctx context.Context, h *host.Host, c host.Command, o Options) (*Outcome, host.Output, error) {
	if err := port.NeedProc("capture the command"); err != nil {
		return nil, host.Output{}, err
	}
	units, err := askUnits(ctx, h)
	if err != nil {
		return nil, host.Output{}, err
	}
	scratch, err := h.ScratchDir("layers")
	if err != nil {
		return nil, host.Output{}, err
	}
	in := &cage{h: h, scratch: scratch, reach: o.Reach, systemd: shimState{units, o.Stopped}}
	out := &Outcome{cage: in, scratch: scratch}
	h.AtClose = append(h.AtClose, out.Close)
	if len(o.Replaces) > 0 {
		in.first = func(view *host.Host) error { return undoPreviousVersion(ctx, h, view, o) }
	}
	c.Cage = in
	c.Changes = false // the host is not changed, so an interrupt may kill the command
	said, err := h.Do(ctx, c)
	out.Actions = units.netEffect(in.last.Units, o.Stopped)
	err = in.explain(err)
	if failed, ok := errors.AsType[*host.CommandError](err); ok {
		if SessionOf(h).Output != nil {
			withExitStatus(failed, in.said.String())
		}
		starts := slices.ContainsFunc(out.Actions, func(a UnitAction) bool { return a.Do == "start" || a.Do == "restart" })
		over := &FailedError{Err: err, Full: in.full(), said: in.said.String(), started: starts}
		err = over
		userMayKeepChanges := SessionOf(h).Asks && failed.Code > 0 && over.Full == ""
		if userMayKeepChanges && out.compare(ctx, h, o) == nil && len(out.Paths) > 0 {
			out.Failed = strings.TrimSuffix(failed.Err.Error()+"; "+over.Hint(), "; ")
			return out, said, nil
		}
	}
	if err == nil {
		err = out.compare(ctx, h, o)
	}
	if err != nil {
		return nil, said, errors.Join(err, out.Close())
	}
	return out, said, nil
}

// explain returns the most useful error of a run. A failure of the sandbox takes precedence over err.
func (c *cage) explain(err error) error {
	switch {
	case c.done == nil: // the sandbox was never started
		return err
	case c.last.Err != "":
		return &UnavailableError{c.last.Err}
	case c.err != nil && (err == nil || !errors.Is(c.err, errEnded)):
		return c.err
	}
	if failed, ok := errors.AsType[*host.CommandError](err); ok && errors.Is(failed.Err, unix.EPERM) && failed.Code < 0 {
		return &UnavailableError{failed.Err.Error()}
	}
	return err
}

// Close releases the locks and removes the overlays, which discards all changes that were not applied.
func (o *Outcome) Close() error {
	for _, unlock := range o.unlocks {
		unlock()
	}
	o.unlocks = nil
	if o.scratch == "" {
		return nil
	}
	err := errors.Join(o.cage.close(), os.RemoveAll(o.scratch))
	o.scratch = ""
	return err
}

// compare fills in the outcome by comparing the overlays with the host.
func (o *Outcome) compare(ctx context.Context, h *host.Host, opts Options) error {
	last := o.cage.last
	o.Closed, o.Ended, o.Units, o.Dropped = last.Closed, last.Ended, last.Units, droppedCalls(last.Units)
	c := newComparison(ctx, h, o, opts)
	defer c.close()
	if err := c.findPackages(); err != nil {
		return err
	}
	if err := c.all(); err != nil {
		return err
	}
	return c.finish()
}

// Hold checks that the changed paths are still as the command saw them on the host. If the command changed accounts or
// packages, Hold first locks their databases until Close.
func (o *Outcome) Hold(ctx context.Context, h *host.Host) error {
	if o.held {
		return o.Stands(h)
	}
	if err := o.holdPackages(ctx, h); err != nil {
		return err
	}
	if slices.ContainsFunc(o.Paths, func(p changeset.Path) bool { return changeset.IsAccounts(string(p.Path)) }) {
		unlock, err := passwd.Lock(ctx, h)
		if err != nil {
			return err
		}
		o.unlocks = append(o.unlocks, unlock)
	}
	o.held = true
	return o.Stands(h)
}

// Stands returns a MovedError if one of the command's paths has changed on the host since the command saw it.
func (o *Outcome) Stands(h *host.Host) error {
	dirs := h.NewDirs()
	defer dirs.Close()
	gone := " " // the last missing directory, whose contents are skipped; " " matches no path
	for i := range o.Paths {
		p := &o.Paths[i]
		if host.Beneath(string(p.Path), gone) {
			continue
		}
		now, err := changeset.Look(h, dirs, string(p.Path))
		if err != nil {
			return err
		}
		if !host.Untouched(now, p.Before) {
			return &MovedError{Path: string(p.Path), Why: "was changed"}
		}
		if now.Type == host.Absent {
			gone = string(p.Path)
		}
	}
	return nil
}

// View is the host as the command left it, with all its file systems.
func (o *Outcome) View() *host.Host { return o.cage.views[0] }

// Files maps content hashes to temporary files, which exist until Close. It covers the files that the command wrote, and any
// older content that an undo needs and that neither the host nor the journal has.
func (o *Outcome) Files() (map[string]string, error) {
	all := map[string]string{}
	for i := range o.Paths {
		if p := &o.Paths[i]; stagedAt(p).file != "" {
			all[p.After.Hash] = stagedAt(p).file
		}
	}
	for i := range o.Held {
		n := o.Held[i].Before
		if n.Type != host.File || n.Data == nil {
			continue
		}
		all[n.Hash] = filepath.Join(o.scratch, n.Hash)
		if err := os.WriteFile(all[n.Hash], n.Data, 0o600); err != nil {
			return nil, fmt.Errorf("keep an original: %w", err)
		}
	}
	return all, nil
}

// Unpack connects an outcome that was decoded from JSON to its files, which are in dir and named by their hashes.
func (o *Outcome) Unpack(dir string) {
	for _, paths := range [][]changeset.Path{o.Paths, o.Held, o.Rewritten} {
		for i := range paths {
			p := &paths[i]
			p.Before, p.After = p.Before.Whole(), p.After.Whole()
			for _, n := range []*host.Node{&p.Before, &p.After} {
				file := filepath.Join(dir, n.Hash)
				if _, err := os.Lstat(file); n.Type == host.File && err == nil {
					n.Local = file
				}
			}
		}
	}
}

// undoPreviousVersion undoes the command's previous version in the overlays. It makes no backups, because the real host still has
// all files.
func undoPreviousVersion(ctx context.Context, h, view *host.Host, o Options) (err error) {
	r := o.TakeOff
	if r == nil {
		w := port.NewWorld(h, o.Blobs)
		defer w.Close()
		r, err = changeset.Plan(w, o.Replaces, changeset.Rules{})
	}
	if err == nil {
		w := port.NewWorld(view, o.Blobs)
		defer w.Close()
		onTheHost := func(string, host.Node, string, func() (*os.File, error)) error { return nil }
		r.Know(r.Paths...)
		err = r.Put(ctx, view, o.Blobs, onTheHost, w.Around)
	}
	if err != nil {
		return fmt.Errorf("take off the version before: %w", err)
	}
	return nil
}
