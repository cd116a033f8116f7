package apply

import (
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"golem/apply/revisions"
	"golem/plan"
	"golem/reconcilers/data/checkpoint"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/port/triggers"
	"golem/scrolls"
	"golem/state"
)

// A migration that was cut off may have changed half of the data, and a second run would change that half again. So the
// journal has an openMigration from before each migration starts until golem has seen it exit (docs/design/rollbacks.md).

// An openMigration is a migration that began, and whose end golem has not seen.
type openMigration struct {
	Key      scrolls.Key `json:"key"`
	Leaf     string      `json:"leaf"`
	Revision int         `json:"revision"`
	At       time.Time   `json:"at"`
	migrationVersion
}

// A migrationVersion identifies a migration's command and script. Other changes in its leaf do not count.
type migrationVersion struct {
	Sum string `json:"sum"`
	// Sources has a hash of each commit or package version that the plan chose for the script's glyphs.
	Sources map[scrolls.Key]string `json:"sources,omitempty"`
}

// maxOpenMigrations limits failureLog.Migrations.
const maxOpenMigrations = 50

// versionOfMigration hashes the command g, the glyphs that trigger it or write a file that it names, and its other scripts.
func versionOfMigration(h *host.Host, p *plan.Plan, scroll *scrolls.Scroll, g *scrolls.Glyph) migrationVersion {
	files := filesNamedBy(g)
	watch := triggers.OfCommand(g)
	watch.On = slices.Concat(watch.On, files)
	sum := sha256.New()
	for _, other := range scroll.Glyphs() {
		if other.Key == g.Key || watch.Covers(other.Key) || triggers.OfCommand(g).CoversGlyph(other) {
			fmt.Fprintln(sum, other.Key, port.CID(other))
			files = slices.DeleteFunc(files, func(file string) bool { return writesFile(other, file) })
		}
	}
	for _, file := range files {
		hashScript(sum, h, file)
	}
	v := migrationVersion{Sum: fmt.Sprintf("%x", sum.Sum(nil)), Sources: map[scrolls.Key]string{}}
	for c := range p.EachChange {
		if kind := port.KindOf(c.Kind); kind != nil && kind.Floats && watch.Covers(c.Key) {
			v.Sources[c.Key] = fmt.Sprintf("%x", sha256.Sum256(host.Encode(c.After)))
		}
	}
	return v
}

func writesFile(g *scrolls.Glyph, file string) bool {
	return triggers.WritesContent(g.Kind) && triggers.Contains(triggers.PathOf(g.Key), file)
}

// filesNamedBy returns the words of a command's `run` that may be the paths of its scripts.
func filesNamedBy(g *scrolls.Glyph) (files []string) {
	dir := port.Str(g.Attrs, "dir")
	isSeparator := func(r rune) bool { return strings.ContainsRune(" \t\n\"';&|<>()", r) }
	for word := range strings.FieldsFuncSeq(strings.Join(port.Strings(g.Attrs, "run"), " "), isSeparator) {
		if !path.IsAbs(word) && dir != "" {
			word = path.Join(dir, word)
		}
		isSystemProgram := slices.Contains([]string{"/bin", "/sbin", "/usr/bin", "/usr/sbin"}, path.Dir(word))
		isTopDir := path.Dir(word) == "/" && path.Ext(word) == ""
		if path.IsAbs(word) && !isSystemProgram && !isTopDir {
			files = append(files, path.Clean(word))
		}
	}
	return files
}

// hashScript adds a file that no glyph writes to a hash, if it is a script. Any other file may be the data, which changes
// all the time.
func hashScript(sum io.Writer, h *host.Host, file string) {
	info, err := os.Stat(filepath.Join(h.Root, file))
	if err != nil || !info.Mode().IsRegular() {
		return // a missing script fails when it runs
	}
	text := port.ReadOrEmpty(h, file)
	if strings.HasPrefix(text, "#!") || slices.Contains([]string{".sh", ".sql", ".py", ".rb", ".js", ".php", ".pl"}, path.Ext(file)) {
		fmt.Fprintln(sum, file, text[:min(len(text), 64<<10)]) // journals have sums of this much
	}
}

// repeats reports whether a plan's version of a migration is the open one.
func (m openMigration) repeats(p *plan.Plan, v migrationVersion) bool {
	for key, source := range v.Sources {
		was, isKnown := m.Sources[key]
		hasChanged := (isKnown && was != source) || (!isKnown && hasNewVersion(p, []scrolls.Key{key}))
		if hasChanged {
			return false
		}
	}
	return m.Sum == v.Sum
}

// A migrationLog journals the migrations of one run.
type migrationLog struct {
	e *engine
	x *executor
}

// run is port.World.Migrate.
func (l migrationLog) run(g *scrolls.Glyph, run func() error) (ran bool, err error) {
	e := l.e
	if !port.IsMigration(g) {
		return true, run()
	}
	if l.x.isRefiring {
		if isOpen, err := hasOpenMigration(e.Journal, e.Lineage, g.Key); isOpen || err != nil {
			return false, err
		}
	}
	own := openMigration{Key: g.Key, Leaf: l.x.retrier.leaf, Revision: e.plan.Revision + 1, At: e.Now().Truncate(time.Second)}
	own.migrationVersion = versionOfMigration(e.Host, e.plan, e.Scroll, g)
	isOwn := func(m openMigration) bool { return m.Key == own.Key && m.repeats(e.plan, own.migrationVersion) }
	if err := l.update(isOwn, own); err != nil {
		return false, err
	}
	err = run()
	if wasCutOff(err) {
		return true, err
	}
	isClosed := isOwn
	if err == nil && e.Back == nil && !l.x.isRefiring { // the update has got past all its earlier attempts
		isClosed = func(m openMigration) bool { return m.Key == own.Key }
	}
	if syncErr := e.Host.Sync(); syncErr != nil {
		return true, cmp.Or(err, syncErr)
	}
	return true, cmp.Or(err, l.update(isClosed))
}

// update deletes some open migrations from the journal, and adds others.
func (l migrationLog) update(isClosed func(openMigration) bool, opened ...openMigration) error {
	log, err := readFailureLog(l.e.Journal, l.e.Lineage)
	if err != nil {
		return err
	}
	log.Migrations = lastN(append(slices.DeleteFunc(log.Migrations, isClosed), opened...), maxOpenMigrations)
	// This bypasses the journalWriter, whose queue may need a sync first.
	if err := l.e.Journal.Do(func(tx *state.Tx) error { return state.FailuresRow.Of(l.e.Lineage).Store(tx, log) }); err != nil {
		return &journalError{err}
	}
	return nil
}

// wasCutOff reports whether err says that a signal ended a program, or the last program of a shell script.
func wasCutOff(err error) bool {
	const firstSignal, lastSignal = 128 + 1, 128 + 31 // as a shell's exit codes
	failed, ok := errors.AsType[*host.CommandError](err)
	if !ok {
		return false
	}
	neverStarted := errors.As(err, new(*fs.PathError)) || errors.As(err, new(*exec.Error)) || errors.As(err, new(unix.Errno))
	shellSawSignal := failed.Code >= firstSignal && failed.Code <= lastSignal
	return (failed.Code < 0 && !neverStarted) || shellSawSignal
}

func hasOpenMigration(j metaReader, lineage string, key scrolls.Key) (bool, error) {
	log, err := readFailureLog(j, lineage)
	return slices.ContainsFunc(log.Migrations, func(m openMigration) bool { return m.Key == key }), err
}

// skipOpenMigrations returns port.World.Migrate for the undo of an earlier run. The undo may have restored only a file that
// triggers the migration, so that the same script would run again.
func (rc *recoverer) skipOpenMigrations(lineage string) func(*scrolls.Glyph, func() error) (bool, error) {
	return func(g *scrolls.Glyph, run func() error) (bool, error) {
		if isOpen, err := hasOpenMigration(rc.journal, lineage, g.Key); isOpen || err != nil {
			return false, err
		}
		return true, run()
	}
}

// migrationsAfterRun returns the open migrations without those of the leaves whose data this run has restored.
func (e *engine) migrationsAfterRun(open []openMigration) []openMigration {
	m := e.mover
	if m == nil || m.Sources[0].IsDisplaced || m.hasFailed(e.report) {
		return open
	}
	return slices.DeleteFunc(open, func(one openMigration) bool {
		return slices.ContainsFunc(m.Sources, func(c *checkpoint.Checkpoint) bool { return c.Key == one.Key || c.Leaf == one.Leaf })
	})
}

// leavesOfMigrations maps each migration that a plan runs, as a change or by a trigger, to the first leaf that runs it.
func leavesOfMigrations(p *plan.Plan) map[scrolls.Key]string {
	leaves := map[scrolls.Key]string{}
	add := func(g *scrolls.Glyph, leaf string) {
		if _, isListed := leaves[g.Key]; !isListed && port.IsMigration(g) {
			leaves[g.Key] = leaf
		}
	}
	for _, leaf := range p.Leaves {
		for _, t := range leaf.Turns {
			if t.Acts && len(t.Set) > 0 {
				add(t.Set[0], leaf.Path)
			}
		}
	}
	for _, due := range p.Due {
		add(due.Glyph, due.Leaf)
	}
	return leaves
}

// holdOpenMigrations returns an error for each leaf that an unattended run must leave out, because it would repeat a
// migration that was cut off. For a run that a person approves, it adds a warning to the plan instead.
func (pl *planner) holdOpenMigrations() (map[string]error, error) {
	planned := leavesOfMigrations(pl.plan)
	isUndo := pl.Back != nil || pl.Scroll == nil
	if len(planned) == 0 || pl.Again || isUndo {
		return nil, nil
	}
	log, err := readFailureLog(pl.Journal, pl.Lineage)
	if err != nil {
		return nil, err
	}
	held := map[string]error{}
	for _, open := range log.Migrations {
		leaf, isPlanned := planned[open.Key]
		g := pl.plan.InForce(open.Key)
		if !isPlanned || g == nil || !open.repeats(pl.plan, versionOfMigration(pl.Host, pl.plan, pl.Scroll, g)) {
			continue
		}
		bar, err := pl.blockOpenMigration(open)
		if err != nil {
			return nil, err
		}
		if pl.Unattended || pl.NoRepeat {
			held[leaf] = &stepError{open.Key, bar}
			continue
		}
		pl.warn(port.Warning{Key: open.Key, Message: port.Sentence(bar) + " This plan runs it again: check the data first."})
	}
	return held, nil
}

func (pl *planner) blockOpenMigration(m openMigration) (Bar, error) {
	keys, restore, err := revisions.FindWayBack(pl.Host, pl.Journal, pl.Lineage)
	hint := "check the data, and then apply with --again; or correct the command or its script"
	if strings.Contains(keys, string(m.Key)) {
		hint += "; or restore the data from before the migration: " + restore
	}
	return Bar{
		Lineage: pl.Lineage, Revision: m.Revision, Leaves: []string{m.Leaf}, isCutOff: true, hint: hint,
		Reason: fmt.Sprintf("the migration that began at %s (%s@%d) was cut off, so its data may be half migrated", formatTime(m.At), pl.Lineage, m.Revision),
	}, err
}

// isCutOff reports whether err says that a leaf, or one that it needs, was left out for a migration that was cut off.
func isCutOff(err error) bool {
	bar, isBar := errors.AsType[Bar](err)
	return isBar && bar.isCutOff
}
