package backup

import (
	"cmp"
	"context"
	"path"
	"slices"
	"strconv"
	"strings"

	"golem/reconcilers/data/files"
	"golem/reconcilers/data/pending"
	"golem/reconcilers/host"
	"golem/reconcilers/kinds/compose"
	"golem/reconcilers/port"
	"golem/reconcilers/system/systemd"
	"golem/reconcilers/undo/changeset"
	"golem/scrolls"
)

// The files of a running database are no backup of it: they change during the copy, or lag behind its memory.

var (
	// databaseHomes may still be empty, since these servers keep their data in memory.
	databaseHomes = []string{"/var/lib/redis", "/var/lib/valkey"}
	// runningMarks exist in such a directory while its server runs, also in a container.
	runningMarks = []string{"postmaster.pid", "ibtmp1"}
)

// noteDatabaseDir records the directory of a database server, if an entry shows one.
func (c *itemCopy) noteDatabaseDir(e files.Entry) {
	dir := e.Path
	if slices.Contains(pending.DatabaseFiles, e.Name) {
		dir = path.Dir(e.Path)
	} else if !slices.Contains(databaseHomes, e.Path) {
		return
	}
	if !changeset.Within(dir, c.databaseDirs...) { // PostgreSQL has PG_VERSION in subdirectories, too
		c.databaseDirs = append(slices.DeleteFunc(c.databaseDirs, func(other string) bool { return host.Beneath(other, dir) }), dir)
	}
	c.HasDatabaseFiles = true
}

// warnOfRunningDatabases names the databases of a scanned draft that run while their files are copied, and reports whether
// there are any.
func (u fileUsers) warnOfRunningDatabases(ctx context.Context, d *draft, out *output) (hasAny bool) {
	var stopped []string
	for name := range strings.FieldsSeq(strings.Join(d.items.values("stop"), " ")) {
		stopped = append(stopped, systemd.FullName(name))
	}
	for _, c := range d.copies {
		for _, dir := range c.databaseDirs {
			if advice := u.adviceFor(ctx, c.item, dir, stopped); advice != "" && !c.has("stop") {
				out.warnf("a database runs while its files in %s are copied, so the copy may be old or broken. %s", host.Quoted(dir), advice)
				hasAny = true
			}
		}
	}
	return hasAny
}

// lacksStopChoice reports whether a scroll declares a project without stop_for_backup.
func (d *declared) lacksStopChoice(project string) bool {
	g := d.glyphOf(scrolls.MakeKey(compose.Sort, project))
	return g != nil && !compose.HasChosenStop(g.Attrs)
}

// projectDatabases returns the lines of pending.ProjectDatabasesFile for a scanned draft.
func (d *draft) projectDatabases() (lines []string) {
	for _, c := range d.copies {
		if project := c.project(); project != "" && len(c.databaseDirs) > 0 {
			lines = append(lines, project+"\t"+strconv.FormatBool(!d.declared.lacksStopChoice(project)))
		}
	}
	return lines
}

// checkStopsAreChosen fails for each project with a database in the last backup, until its scroll sets stop_for_backup.
// The run that takes that argument away has a warning in its plan, and must not count as harmful.
func (c *checker) checkStopsAreChosen(ctx context.Context, all items, isInRun bool) error {
	rows := c.state.rows(pending.ProjectDatabasesFile, "\t", 2)
	if len(rows) == 0 {
		return nil
	}
	d, err := readDeclared(ctx, c.host, c.inventory.journal, all)
	var projects []string
	for _, row := range rows {
		project, hadChosen := row[0], row[1] == "true"
		if d.lacksStopChoice(project) && (!isInRun || !hadChosen) {
			projects = append(projects, project)
		}
	}
	if err != nil || len(projects) == 0 {
		return err
	}
	return failf("The backup copies a database of %s while it runs, so the copy may be unusable. "+
		"Write stop_for_backup = true for a short stop during each backup, or false to accept that risk, and apply.", port.NounNames("project", projects))
}

// adviceFor returns the argument that would stop the server of a database's directory, or "" if none runs during the backup.
// If systemd or docker does not answer, the server counts as running.
func (u fileUsers) adviceFor(ctx context.Context, it *item, dir string, stopped []string) string {
	if project := it.command("unit"); strings.HasPrefix(project, "compose:") {
		if running, err := u.units.RunningOf(ctx, project); err == nil && len(running) == 0 {
			return ""
		}
		return "Write stop_for_backup = true in the project " + strings.TrimPrefix(project, "compose:") + "."
	}
	services, writers, err := u.find(ctx, []string{dir}, nil)
	isMarked := slices.ContainsFunc(runningMarks, func(name string) bool { return exists(dir + "/" + name) })
	runs := err != nil || isMarked || len(services)+len(writers) > 0
	switch {
	case !runs, slices.ContainsFunc(services, func(unit string) bool { return slices.Contains(stopped, unit) }):
		return ""
	case it.name == pending.PathsItem:
		return "Give that directory a dataset with " + stopArgument(services) + "."
	}
	return "Write " + stopArgument(services) + " in the dataset " + it.name + "."
}

// stopArgument returns a dataset's argument for some services, or for one that the user must name.
func stopArgument(services []string) string {
	var names []string
	for _, unit := range services {
		names = append(names, strconv.Quote(strings.TrimSuffix(unit, ".service")))
	}
	return "stop = [" + cmp.Or(strings.Join(names, ", "), `"UNIT"`) + "]"
}
