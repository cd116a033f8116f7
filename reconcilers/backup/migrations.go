package backup

import (
	"bytes"
	"cmp"
	"errors"
	"os"
	"path"
	"slices"
	"strings"
	"time"

	"golem/internal/phrases"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/system/stopped"
	"golem/reconcilers/undo/changeset"
	"golem/scrolls"
)

// The modules app and python-app list the releases whose migration has run in a file of each application. After a restore,
// that list no longer describes the data. golem edits it here, so that released copies of the modules migrate again, too.

const migratedFile = "migrated"

// An application is one use of those modules.
type application struct {
	dir string // like /opt/app/shop
}

func (a application) name() string { return path.Base(a.dir) }

// step begins the names of the application's commands, like "python-app-shop".
func (a application) step() string { return path.Base(path.Dir(a.dir)) + "-" + a.name() }

func (a application) list() string { return path.Join(a.dir, migratedFile) }

// findApplications returns the applications that have a migration, with their lists.
func findApplications(d *dirs) (map[application][]string, error) {
	all := map[application][]string{}
	for _, module := range []string{"app", "python-app"} {
		names, err := namesIn(path.Join(d.root, "opt", module))
		if err != nil && !host.NoDir(err) {
			return nil, err
		}
		for _, name := range names {
			a := application{path.Join(d.root, "opt", module, name)}
			settings, settingsErr := os.ReadFile(a.dir + "/settings")
			list, listErr := os.ReadFile(a.list())
			switch err := cmp.Or(listErr, settingsErr); {
			case host.NoDir(err): // it has no release yet, or is another program's directory
			case err != nil:
				return nil, err
			case bytes.Contains(settings, []byte("run_migrate() {\n  step ")):
				all[a] = linesOf(string(list))
			}
		}
	}
	return all, nil
}

// lastMigrations returns the value of manifest.Migrations.
func lastMigrations(d *dirs) (map[string]string, error) {
	all, err := findApplications(d)
	last := map[string]string{}
	for a, list := range all {
		if len(list) > 0 {
			last[a.dir] = list[len(list)-1]
		}
	}
	return last, err
}

// mayUse reports whether a job may restore the application's database. Only a secret URL knows which database that is.
func (a application) mayUse(j *job, all map[application][]string) bool {
	for owner := range all {
		if j.name == owner.step() {
			return owner == a
		}
	}
	isOfOlderGolem := len(j.paths) > 0 && j.Allocated == nil // such a snapshot does not say whether the files are a database's
	return j.hasDatabase() || isOfOlderGolem
}

func (j *job) hasDatabase() bool { return len(j.dumps) > 0 || j.HasDatabaseFiles }

// markRestoredDatabase lets the command that has started a job name the other hosts that may use the job's database.
func (s *hostState) markRestoredDatabase(j *job) error {
	if !j.hasDatabase() {
		return nil
	}
	return s.save(path.Base(port.RestoreMarkFile), randomID())
}

// migrateAgain runs `golem restic migrate-again`, which follows a restore on another host. It takes the present release, and
// any later one, off each application's list.
func migrateAgain(d *dirs, out *output) error {
	all, err := findApplications(d)
	if err != nil {
		return err
	}
	var names []string
	for a, list := range all {
		release, err := os.Readlink(a.dir + "/current")
		if err != nil && !host.NoDir(err) {
			return err
		}
		if at := slices.IndexFunc(list, func(line string) bool { return strings.HasPrefix(line, path.Base(release)+" ") }); at >= 0 {
			list = list[:at]
		}
		if err := errors.Join(writeDurably(a.list(), textOf(list)), a.makeSwitchDue()); err != nil {
			return err
		}
		names = append(names, a.name())
	}
	if len(names) == 0 {
		out.sayf("No application of the module app or python-app has a migration here. Run any other migration by hand.")
		return nil
	}
	slices.Sort(names)
	out.sayf("The next golem apply runs the migration of %s again.", phrases.AndList(names))
	return nil
}

// makeMigrationsDue takes the present release off each list, and all that came after the snapshot. It returns a sentence
// that says so, or "". Call it before the jobs change any data.
func (s *hostState) makeMigrationsDue(jobs []*job) (news string, err error) {
	all, err := findApplications(s.dirs)
	if err != nil {
		return "", err
	}
	var names []string
	for a, list := range all {
		at := slices.IndexFunc(jobs, func(j *job) bool { return a.mayUse(j, all) })
		if at < 0 {
			continue
		}
		kept := slices.Index(list, jobs[at].Migrations[a.dir]) + 1
		if !s.holdsMigration(a) { // otherwise, an earlier restore has taken the present release off
			kept = min(kept, max(0, len(list)-1))
		}
		if err := s.holdMigration(a, list[:kept]); err != nil {
			return "", err
		}
		if err := a.makeSwitchDue(); err != nil {
			return "", err
		}
		names = append(names, a.name())
	}
	if len(names) == 0 {
		return "", nil
	}
	slices.Sort(names)
	return "The next golem apply migrates the restored data of " + phrases.AndList(names) + ". To return to an earlier release, run golem rollback first.", nil
}

// makeSwitchDue has the release tested on the migrated data, and its units restarted, as after any migration.
func (a application) makeSwitchDue() error {
	if err := os.Remove(a.dir + "/current/tested"); err != nil && !host.NoDir(err) {
		return err
	}
	if !exists(a.dir + "/next") {
		return nil
	}
	// The step of a spare instance runs that test. The switch is then due only if the history does not end with its release.
	history, err := os.ReadFile(a.dir + "/history")
	if err != nil {
		return err
	}
	const mark = "restored\n"
	return writeDurably(a.dir+"/history", strings.TrimSuffix(string(history), mark)+mark)
}

// holdMigration shortens an application's list, and records the list's new time in heldFile.
func (s *hostState) holdMigration(a application, list []string) error {
	if err := writeDurably(a.list(), textOf(list)); err != nil {
		return err
	}
	others := slices.DeleteFunc(s.lines(heldFile), func(line string) bool { return strings.HasPrefix(line, a.dir+"\t") })
	return s.save(heldFile, append(others, a.heldLine())...)
}

func (s *hostState) holdsMigration(a application) bool {
	return slices.Contains(s.lines(heldFile), a.heldLine())
}

// heldLine returns the application's line for heldFile. Each migration and each switch to a release changes it.
func (a application) heldLine() string { return a.dir + "\t" + a.listTime().Format(time.RFC3339Nano) }

func (a application) listTime() time.Time {
	list, err := os.Stat(a.list())
	if err != nil {
		return time.Time{} // a missing list holds nothing
	}
	return list.ModTime().UTC()
}

// A HeldMigration is an application's migration that a restore by hand has made due, and that has not run since. For a compose
// project, it is the start of the services.
type HeldMigration struct {
	Application string
	Key         scrolls.Key // of the command that migrates
	Since       time.Time
	dir         string
}

// IsOfRelease reports whether a glyph is a part of the application's release: its code, settings, environment or files.
func (m HeldMigration) IsOfRelease(key scrolls.Key) bool {
	if m.dir == "" { // a compose project
		return key == m.Key
	}
	return slices.ContainsFunc(key.Parts(), func(file string) bool {
		return changeset.Within(file, "/srv/"+m.Application, m.dir+"/settings", m.dir+"/env", m.dir+"/build-env", m.dir+"/files")
	})
}

// HeldMigrations lists the host's held migrations.
func HeldMigrations(h *host.Host) ([]HeldMigration, error) {
	if !h.Booted {
		return nil, nil
	}
	migrations, err := port.ReadFile(h, stopped.BackupStateDir+"/"+heldFile)
	if err != nil {
		return nil, err
	}
	projects, err := heldProjects(h)
	return append(heldIn(migrations), projects...), err
}

func heldIn(record string) (held []HeldMigration) {
	for _, line := range linesOf(record) {
		dir, _, _ := strings.Cut(line, "\t")
		if a := (application{dir}); line == a.heldLine() {
			held = append(held, HeldMigration{a.name(), scrolls.MakeKey("command", a.step()+"-migrate"), a.listTime(), dir})
		}
	}
	return held
}
