package backup

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"golem/reconcilers/host"
	"golem/reconcilers/internal/backup/pending"
	"golem/reconcilers/internal/kinds/databases"
	"golem/scrolls/pattern"
)

// check is the test that `golem status` makes. It does not contact the repository.
func (p *program) check(ctx context.Context) error {
	if p.state.has(readOnlyFile) && len(pending.Names(p.host)) == 0 {
		return nil
	}
	if err := p.checkMayWrite(); err != nil {
		return err
	}
	switch {
	case !isBusy() && exists(p.state.pathOf(runningFile)):
		return failf("The last backup ended early. If it was the timer's, \"journalctl -e -u golem-restic\" says why. Make one: golem-restic run")
	case p.state.has(failureFile):
		return failure(cmp.Or(p.state.text(failureFile), "The last backup failed: the disk of "+pending.StateDir+" is full."))
	case !p.hasBackup():
		return failf("This host has no backup yet in this repository. Make one: golem-restic run")
	}
	if err := p.checkNotOverdue(ctx); err != nil {
		return err
	}
	if p.state.has(leftOutFile) {
		return failf("%s If that is right, delete %s.", strings.Join(p.state.lines(leftOutFile), " "), p.state.pathOf(leftOutFile))
	}
	all, err := readItems()
	if err != nil {
		return err
	}
	if err := p.checkCovered(ctx, all); err != nil {
		return err
	}
	for _, it := range all.sorted() {
		if err := p.checkPathsExist(it); err != nil {
			return err
		}
	}
	return nil
}

var nextElapse = pattern.Of(`(?m)(?:Next elapse|\(in UTC\)): \w+ (\S+ \S+) UTC$`)

// checkNotOverdue fails if a scheduled backup is two hours late, or a day if one is running. Without a schedule, one is due each day.
func (p *program) checkNotOverdue(ctx context.Context) error {
	const day = 24 * time.Hour
	last, grace := p.state.times[succeededFile], 2*time.Hour
	if isBusy() {
		grace = day
	}
	due := last.Add(day)
	if p.settings.schedule != "" && time.Since(last) > grace {
		out, err := p.host.Query(ctx, host.QueryTimeout, "systemd-analyze", "calendar", fmt.Sprint("--base-time=@", last.Unix()), p.settings.schedule)
		next := nextElapse().FindSubmatch(out.Stdout)
		if err != nil || next == nil { // without a match, the schedule has no further date
			return err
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
func (p *program) checkCovered(ctx context.Context, all items) error {
	names := unquoted(p.state.lines(uncoveredFile))
	if len(names) == 0 {
		return nil
	}
	d, err := p.readDeclared(ctx, all)
	if err != nil {
		return err
	}
	found, err := p.findAgain(ctx, all, d, names)
	if err != nil || len(found) == 0 {
		return err
	}
	var examples []string
	for _, f := range found {
		if f.example != "" {
			examples = append(examples, f.example+p.userOfVolume(ctx, f.name))
		}
	}
	text := "No backup covers " + strings.Join(namesOf(found), ", ") + "."
	if len(examples) > 0 {
		text += " That is data like " + strings.Join(examples, ", ") + "."
	}
	return failf("%s Add each to a dataset, or to the input paths or ignore, and run: golem-restic run", text)
}

var dockerVolume = pattern.Of(`/docker/volumes/([^/]+)/_data$`)

// userOfVolume names the containers that use a volume, since an anonymous one has only a number. It returns "" if docker names none.
func (p *program) userOfVolume(ctx context.Context, dir string) string {
	volume := dockerVolume().FindStringSubmatch(dir)
	if volume == nil {
		return ""
	}
	out, err := p.host.Query(ctx, host.QueryTimeout, "docker", "ps", "--all", "--filter", "volume="+volume[1], "--format", "{{.Names}}")
	if names := linesOf(string(out.Stdout)); err == nil && len(names) > 0 {
		return " (of the container " + strings.Join(names, ", ") + ")"
	}
	return ""
}

// checkPathsExist finds a mistyped path, once a backup has missed it. A module's dataset has paths that exist only when needed,
// so one existing path is enough for all items but the input paths.
func (p *program) checkPathsExist(it *item) error {
	file, err := os.Stat(pending.ItemsDir + "/" + it.name)
	if err != nil || file.ModTime().After(p.state.times[succeededFile]) {
		return err
	}
	missing := slices.DeleteFunc(slices.Clone(it.lines["path"]), func(declared string) bool {
		resolved, _, err := p.mounts.Resolve(declared)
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

func (p *program) printUncovered(ctx context.Context) error {
	all, err := readItems()
	if err != nil {
		return err
	}
	d, err := p.readDeclared(ctx, all)
	if err != nil {
		return err
	}
	found, err := p.findUncovered(ctx, all, d, databases.Servers(ctx, p.world))
	for _, name := range namesOf(found) {
		p.out.sayf("%s", name)
	}
	return err
}
