package backup

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"golem/internal/phrases"
	"golem/reconcilers/backup/interlock"
	"golem/reconcilers/backup/sqlitecopy"
)

// twoPasses saves a draft that has items with stop, or with a live server (docs/design/backup.md). The first pass
// uploads while the services run. The second stops them, and uploads only the files that have changed since.
type twoPasses struct {
	out      *output
	lock     *interlock.Lock
	scanner  *scanner
	stopper  *stopper
	uploader *uploader
	servers  serverStopper
	first    *firstPass
	limit    time.Duration // the module's stop_limit; 0 for none

	stoppedAt time.Time // when the stop began
	startErr  error     // a unit did not start again, which is no fault of the snapshot
}

var errStopLimit = errors.New("the stop has reached its limit")

// save writes the snapshot of a draft that has its dumps, and has not been scanned. first is its scanned clone. save returns the
// finished draft.
func (t *twoPasses) save(ctx context.Context, dumped, first *draft) (*draft, error) {
	t.stopper.warnOfUnknownUnits(ctx, dumped.items.values("stop"))
	if err := t.runFirstPass(ctx, first); err != nil {
		return dumped, err
	}
	for i, c := range first.copies {
		dumped.copies[i].serverData = c.serverData
	}
	d := dumped.clone()
	d.parent = t.first.id
	err := t.runSecondPass(ctx, d)
	if !errors.Is(err, errStopLimit) {
		return d, err
	}
	// restic was ended before it wrote a snapshot with the tag "whole". An append-only repository could not correct that tag.
	d = dumped.clone()
	d.parent, d.faults = t.first.id, append(d.faults, t.limitFault(t.limit))
	at := len(d.faults) - 1
	t.out.sayf("The stop has lasted %s, so the services run again.", lasting(t.limit))
	t.scanner.scanItems(ctx, d.copies)
	err = t.uploader.upload(ctx, d)
	d.faults[at] = t.limitFault(time.Since(t.stoppedAt))
	return d, err
}

// limitFault advises twice the time that the stop would have taken, in whole minutes.
func (t *twoPasses) limitFault(needed time.Duration) string {
	return fmt.Sprintf("The services ran again after %s, before their files were saved. Write stop_limit = %q in the module restic.",
		lasting(t.limit), lasting((2*needed).Truncate(time.Minute)+time.Minute))
}

// lasting formats a duration as a scroll writes it, like "1h30m".
func lasting(d time.Duration) string {
	text := d.String()
	if strings.HasSuffix(text, "m0s") {
		text = strings.TrimSuffix(text, "0s")
	}
	return strings.Replace(text, "h0m", "h", 1)
}

func (t *twoPasses) runFirstPass(ctx context.Context, d *draft) (err error) {
	if err := t.first.begin(d.stoppedCopies()); err != nil {
		return err
	}
	t.first.id, err = t.uploader.uploadFirstPass(ctx, d, t.first.id)
	return err
}

// runSecondPass prepares the items without stop beforehand, so that their counts and SQLite files do not prolong the stop.
func (t *twoPasses) runSecondPass(ctx context.Context, d *draft) error {
	running := slices.DeleteFunc(slices.Clone(d.copies), (*itemCopy).needsStop)
	t.scanner.findAllPaths(ctx, d.copies)
	t.scanner.countFiles(ctx, running)
	return t.uploader.inView(func(view *sqlitecopy.View) error {
		t.scanner.copySQLiteFiles(ctx, view, running)
		return t.lock.Phase(ctx, func(ctx context.Context) error {
			defer func() { t.startErr = t.stopper.start(ctx) }()
			return t.saveWhileStopped(ctx, view, d)
		})
	})
}

// saveWhileStopped stops the units, and writes the snapshot. It returns errStopLimit if that takes too long.
func (t *twoPasses) saveWhileStopped(ctx context.Context, view *sqlitecopy.View, d *draft) error {
	names, copies := d.items.values("stop"), d.stoppedCopies()
	running, stopErr := t.stopper.find(ctx, names)
	live, _ := t.servers.find(ctx, d) // watch reports an error that lasts
	if ctx.Err() != nil {
		return ctx.Err()
	}
	t.first.noteMappedFiles()
	t.stoppedAt = time.Now()
	limited, cancel := ctx, func() {}
	if t.limit > 0 {
		limited, cancel = context.WithTimeoutCause(ctx, t.limit, errStopLimit)
	}
	defer cancel()
	running, err := t.servers.stop(ctx, live, running, max(t.limit, defaultStopLimit))
	if stopErr = errors.Join(stopErr, err); stopErr != nil {
		d.faults = append(d.faults, "A program did not stop: "+causeOf(stopErr)+".")
	}
	quietSince := time.Now()
	t.scanner.countFiles(limited, copies)
	t.first.renewChangedFiles(limited, t.scanner, copies)
	t.scanner.copySQLiteFiles(limited, view, copies)
	if err := t.servers.watch(ctx, d, live, func() error { return t.uploader.runRestic(limited, d) }); err != nil {
		if limited.Err() != nil {
			return context.Cause(limited)
		}
		return err
	}
	if stopErr == nil {
		d.faults = append(d.faults, t.faultsOfRuns(context.WithoutCancel(ctx), slices.Concat(names, running), quietSince)...)
	}
	return nil
}

// faultsOfRuns names the stopped units that somebody or something has started during the second pass.
func (t *twoPasses) faultsOfRuns(ctx context.Context, lines []string, since time.Time) []string {
	ran, err := t.stopper.units.RanSince(ctx, slices.Compact(slices.Sorted(strings.FieldsSeq(strings.Join(lines, " ")))), since)
	switch {
	case len(ran) > 0:
		return []string{phrases.AndList(ran) + " ran during the backup, although golem had stopped it. Add the unit that starts it to stop."}
	case err != nil:
		return []string{"golem cannot tell whether the stopped services stayed down: " + causeOf(err) + "."}
	}
	return nil
}

func (c *itemCopy) needsStop() bool { return c.has("stop") || c.hasLiveServer }

// stoppedCopies returns the copies whose files are read during the stop.
func (d *draft) stoppedCopies() []*itemCopy {
	return slices.DeleteFunc(slices.Clone(d.copies), func(c *itemCopy) bool { return !c.needsStop() })
}

// clone copies a draft that has not been scanned, so that each pass counts for itself.
func (d *draft) clone() *draft {
	other := *d
	other.faults, other.copies = slices.Clone(d.faults), nil
	for _, c := range d.copies {
		own := *c
		own.Counts, own.Faults, own.uncopied = maps.Clone(c.Counts), slices.Clone(c.Faults), maps.Clone(c.uncopied)
		own.serverFiles = maps.Clone(c.serverFiles)
		other.copies = append(other.copies, &own)
	}
	return &other
}
