package backup

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"golem/internal/pattern"
	"golem/reconcilers/backup/interlock"
	"golem/reconcilers/data/pending"
	"golem/reconcilers/host"
	"golem/reconcilers/host/proc"
	"golem/reconcilers/system/engines"
)

// A checker says whether the host has a fresh, whole backup of all its data.
type checker struct {
	host      *host.Host
	dirs      *dirs
	out       *output
	state     *hostState
	resolver  *resolver
	inventory *inventory
	searcher  *searcher
	schedule  string
}

// check is the test that `golem status` makes. It does not contact the repository.
func (c *checker) check(ctx context.Context) error {
	waiting, err := namesIn(c.dirs.pending)
	if err != nil {
		return err
	}
	if c.state.has(readOnlyFile) && len(waiting) == 0 {
		return nil
	}
	now := interlock.Look(c.dirs.state)
	if err := c.state.checkMayWrite(); err != nil && !now.IsRestoring { // a restore by hand has a pending job for a while
		return err
	}
	// A run must not count as harmful because a backup has ended beside it, or has been ended by the run's reboot.
	isInRun := !now.RunBegan.IsZero()
	switch {
	case isInRun && c.hasOutcomeSince(now.RunBegan):
		return nil
	case !isInRun && !now.IsBusy && exists(c.state.pathOf(runningFile)):
		return failf("The last backup ended early. If it was the timer's, \"journalctl -e -u golem-restic\" says why. Make one: golem-restic run")
	case c.state.has(failureFile):
		return failure(cmp.Or(c.state.text(failureFile), "The last backup failed: the disk of "+c.dirs.state+" is full."))
	case !c.state.hasBackup():
		return failf("This host has no backup yet in this repository. Make one: golem-restic run")
	}
	// A run's reboot may correct the clock, and the timer then needs a while to catch up.
	if followsBoot := isInRun && now.RunBegan.Sub(proc.Start(1)) < time.Hour; !followsBoot {
		if err := c.checkNotOverdue(ctx); err != nil {
			return err
		}
	}
	if c.state.has(leftOutFile) {
		return failf("%s If that is right, delete %s.", strings.Join(c.state.lines(leftOutFile), " "), c.state.pathOf(leftOutFile))
	}
	all, err := c.inventory.items()
	if err != nil {
		return err
	}
	if err := c.checkCovered(ctx, all); err != nil {
		return err
	}
	for _, it := range all.sorted() {
		if err := c.checkPathsExist(it); err != nil {
			return err
		}
	}
	return nil
}

// hasOutcomeSince reports whether a backup has recorded its outcome since a time. An outcome in the future is an old one, seen
// with a clock that is behind.
func (c *checker) hasOutcomeSince(since time.Time) bool {
	return slices.ContainsFunc([]string{failureFile, succeededFile, uncoveredFile}, func(file string) bool {
		at := c.state.times[file]
		return at.After(since) && !at.After(time.Now())
	})
}

var nextElapse = pattern.Of(`(?m)(?:Next elapse|\(in UTC\)): \w+ (\S+ \S+) UTC$`)

// checkNotOverdue fails if a scheduled backup is two hours late, or a day if one is running. Without a schedule, one is due each day.
func (c *checker) checkNotOverdue(ctx context.Context) error {
	const day = 24 * time.Hour
	last, grace := c.state.times[succeededFile], 2*time.Hour
	if interlock.Look(c.dirs.state).IsBusy {
		grace = day
	}
	due := last.Add(day)
	if c.schedule != "" && time.Since(last) > grace {
		out, err := c.host.Query(ctx, host.QueryTimeout, "systemd-analyze", "calendar", fmt.Sprint("--base-time=@", last.Unix()), c.schedule)
		next := nextElapse().FindSubmatch(out.Stdout)
		if err != nil || strings.Contains(string(out.Stdout), "Next elapse: never") {
			return err
		}
		if next == nil {
			return failf("golem cannot tell whether a backup is overdue: systemd-analyze names no next time for %q.", c.schedule)
		}
		if due, err = time.Parse(time.DateTime, string(next[1])); err != nil {
			return err
		}
	}
	if time.Since(due) > grace {
		return failf("The last whole backup is %s. Make one: golem-restic run", ageOf(last))
	}
	return nil
}

// checkCovered reports the findings of the last backup's search that still hold. A whole new search would fail the run that
// adds a server, as a worse host.
func (c *checker) checkCovered(ctx context.Context, all items) error {
	names := unquoted(c.state.lines(uncoveredFile))
	if len(names) == 0 {
		return nil
	}
	d, err := readDeclared(ctx, c.host, c.inventory.journal, all)
	if err != nil {
		return err
	}
	found, err := c.searcher.findAgain(ctx, all, d, names)
	if err != nil || len(found) == 0 {
		return err
	}
	var examples []string
	for _, f := range found {
		if f.example != "" {
			examples = append(examples, f.example+c.userOfVolume(ctx, f.name))
		}
	}
	text := "No backup covers " + strings.Join(namesOf(found), ", ") + "."
	if len(examples) > 0 {
		text += " That is data like " + strings.Join(examples, ", ") + "."
	}
	if slices.ContainsFunc(found, func(f finding) bool { return anonymousVolume().MatchString(f.name) }) {
		text += " A volume without a name would not return to its container: copy its files into a named volume, and mount that one."
	}
	return failf("%s Add each to a dataset, or to the input paths or ignore, and run: golem-restic run", text)
}

var (
	dockerVolume    = pattern.Of(`/docker/volumes/([^/]+)/_data$`)
	anonymousVolume = pattern.Of(`/volumes/[0-9a-f]{64}/_data$`)
)

// userOfVolume names the containers that use a volume, since an anonymous one has only a number. It returns "" if docker names none.
func (c *checker) userOfVolume(ctx context.Context, dir string) string {
	volume := dockerVolume().FindStringSubmatch(dir)
	if volume == nil {
		return ""
	}
	out, err := engines.Engine{Host: c.host, Name: engines.Docker}.Query(ctx, "ps", "--all", "--filter", "volume="+volume[1], "--format", "{{.Names}}")
	if names := linesOf(out); err == nil && len(names) > 0 {
		return " (of the container " + strings.Join(names, ", ") + ")"
	}
	return ""
}

// checkPathsExist finds a mistyped path, once a backup has missed it. A module's dataset has paths that exist only when needed,
// so one existing path is enough for all items but the input paths.
func (c *checker) checkPathsExist(it *item) error {
	file, err := os.Stat(c.dirs.items + "/" + it.name)
	if err != nil || file.ModTime().After(c.state.times[succeededFile]) {
		return err
	}
	missing := slices.DeleteFunc(slices.Clone(it.lines["path"]), func(declared string) bool {
		resolved, err := c.resolver.locate(declared)
		return err != nil || exists(resolved)
	})
	switch {
	case len(missing) == 0:
	case it.name == pending.PathsItem:
		return failf("The input paths names %s, which does not exist.", missing[0])
	case len(missing) == len(it.lines["path"]) && !it.has("list-paths"):
		return failf("The data %s names %s, which does not exist.", it.name, missing[0])
	}
	return nil
}

func (c *checker) printUncovered(ctx context.Context) error {
	all, d, err := c.inventory.read(ctx)
	if err != nil {
		return err
	}
	found, err := c.searcher.findUncovered(ctx, all, d, c.inventory.servers(ctx))
	for _, name := range namesOf(found) {
		c.out.sayf("%s", name)
	}
	return err
}
