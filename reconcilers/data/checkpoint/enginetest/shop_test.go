// Package enginetest tests checkpoints through whole runs, on a file tree with a simulated systemd or docker.
package enginetest

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"golem/apply"
	"golem/apply/revisions"
	"golem/reconcilers/data/checkpoint"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/testkit/applytest"
	"golem/reconcilers/testkit/fake"
	"golem/reconcilers/testkit/laws"
	"golem/scrolls"
)

const (
	catalog = "/var/checkpoints"
	// A row is a file in rowsDir and a line in indexFile. The data is whole if both agree.
	rowsDir    = "/srv/data/rows"
	indexFile  = "/srv/index"
	schemaFile = "/srv/data/schema"
	libraryDir = "/srv/data/library" // outside the checkpoint
)

// The flaws of a version. Its text is a number and a flaw, like "3-broken".
const (
	broken  = "broken"  // it migrates, and then does not start
	halfway = "halfway" // its migration fails, and leaves data on which no version starts
	strict  = "strict"  // it refuses the data of later versions, as every image does
)

// A service is the shop's application, which checks at each start that the data is whole.
type service interface {
	scrollOf(version string) *scrolls.Scroll
	answer(host.Command) (a fake.Answer, found bool)
	// version returns the code that is in place.
	version() string
	isRunning() bool
	// couldRun reports whether golem owes the service a start, given the versions of the last run.
	couldRun(versions ...string) bool
	isHeld() bool
	reboot()
}

// A shop is a host with an application and its data.
type shop struct {
	*applytest.TempHost
	service
	t            applytest.Cleaner
	acknowledged []string
	stepsLeft    int // until golem is killed; negative for never
	clockShift   time.Duration
	dataAttrs    []any // of a glyph for schemaFile in each scroll; nil for no such glyph
}

func newShop(t applytest.Cleaner, newService func(*shop) service) *shop {
	s := &shop{TempHost: applytest.NewTempHost(t), t: t, stepsLeft: -1}
	t.Cleanup(s.Remove)
	for _, file := range []string{indexFile, "/var/empty", libraryDir + "/.keep"} {
		s.WriteFile(t, file, "")
	}
	s.WriteFile(t, schemaFile, "0")
	s.service = newService(s)
	s.Arrange = func(h *host.Host) {
		h.Checkpoints = catalog
		laws.Programs(h, func(c host.Command) (fake.Answer, bool, error) {
			if c.Changes {
				s.step()
			}
			a, found := s.answer(c)
			return a, found, nil
		})
	}
	s.mustUpdate("1")
	return s
}

func checkpointList() []any { return port.AnyList([]string{"/srv/data", "!" + libraryDir, indexFile}) }

// dataDeclarations are the arguments of a glyph for a file of the data. None of them makes its bytes golem's.
var dataDeclarations = [][]any{nil, {"mode", "0600"}, {"content", "0", "overwrite", false}}

// declareData adds such a glyph to the scroll.
func (s *shop) declareData(attrs []any) {
	s.dataAttrs = attrs
	s.mustUpdate(s.version())
}

func (s *shop) scrollOf(version string) *scrolls.Scroll {
	scroll := s.service.scrollOf(version)
	if s.dataAttrs == nil {
		return scroll
	}
	attrs := scrolls.Attrs{"path": schemaFile}
	for pair := range slices.Chunk(s.dataAttrs, 2) {
		attrs[pair[0].(string)] = pair[1]
	}
	return applytest.Once(append(scroll.Leaves[0].Glyphs, applytest.Glyph("file", attrs))...)
}

// migrate brings the data to a version, unless it is newer, and reports whether that worked.
func (s *shop) migrate(version string) bool {
	s.checkWhole("a migration")
	switch schema := s.read(schemaFile); {
	case numberIn(version) <= numberIn(schema):
	case strings.HasSuffix(version, halfway) || strings.HasSuffix(schema, halfway):
		s.WriteFile(s.t, schemaFile, fmt.Sprint(numberIn(version)-1, "-", halfway))
		return false
	default:
		s.WriteFile(s.t, schemaFile, fmt.Sprint(numberIn(version)))
	}
	return true
}

// accepts reports whether a version starts on the live data, after its migration.
func (s *shop) accepts(version string, isStrict bool) bool {
	schema := s.read(schemaFile)
	fits := numberIn(schema) == numberIn(version) || (numberIn(schema) > numberIn(version) && !isStrict)
	return fits && !strings.HasSuffix(version, broken) && !strings.HasSuffix(schema, halfway)
}

func (s *shop) read(file string) string {
	text, _ := os.ReadFile(s.RootDir + file) // a missing file is empty
	return string(text)
}

func numberIn(text string) int {
	number, _ := strconv.Atoi(strings.Split(text, "-")[0]) // 0 for a missing file
	return number
}

func (s *shop) rows() (names []string) {
	entries, _ := os.ReadDir(s.RootDir + rowsDir) // missing until the first write
	for _, e := range entries {
		names = append(names, e.Name())
	}
	return names
}

func (s *shop) checkWhole(when string) {
	_, noIndex := os.Stat(s.RootDir + indexFile)
	if index := strings.Fields(s.read(indexFile)); !slices.Equal(index, s.rows()) || noIndex != nil || s.read(schemaFile) == "" {
		s.t.Fatalf("%s sees partial data: the rows %q, the index %q (%v), the schema %q", when, s.rows(), index, noIndex, s.read(schemaFile))
	}
}

// write adds a row with its photo, if the service runs.
func (s *shop) write() {
	if !s.isRunning() {
		return
	}
	s.checkWhole("a write")
	name := fmt.Sprintf("row%03d", len(s.acknowledged))
	s.WriteFile(s.t, rowsDir+"/"+name, name)
	s.WriteFile(s.t, libraryDir+"/"+name, name)
	s.WriteFile(s.t, indexFile, s.read(indexFile)+name+"\n")
	s.acknowledged = append(s.acknowledged, name)
}

// step kills golem if its steps are used up.
func (s *shop) step() {
	if s.stepsLeft--; s.stepsLeft == 0 {
		panic(applytest.Death{})
	}
}

func (s *shop) fault(string, string) error {
	s.step()
	return nil
}

func (s *shop) now() time.Time { return time.Now().Add(s.clockShift) }

const day = 24 * time.Hour

func (s *shop) run(o apply.Options) (*apply.Report, error) {
	o.Lineage, o.Now, o.Run.Started = "run", s.now, s.now()
	return s.ApplyAs(context.Background(), o, s.fault)
}

func (s *shop) update(version string) (*apply.Report, error) {
	o := apply.Options{Scroll: s.scrollOf(version)}
	o.Run.Command = "apply"
	return s.run(o)
}

func (s *shop) mustUpdate(version string) {
	s.t.Helper()
	s.succeeds(s.update(version))
}

func (s *shop) succeeds(r *apply.Report, err error) {
	s.t.Helper()
	if err != nil || r.Partial() {
		s.t.Fatalf("the run failed: %v %+v %q", err, applytest.Failures(r), r.Notes)
	}
}

// rollBack is golem rollback --data-from, or --data for 0.
func (s *shop) rollBack(from int) (*apply.Report, error) {
	return s.run(apply.Options{Back: &revisions.Back{WithData: true, DataFrom: from}})
}

// killedAt runs work, and kills golem at a step. It reports whether the work had that many.
func (s *shop) killedAt(step int, work func()) bool {
	s.stepsLeft = step
	defer func() { s.stepsLeft = -1 }()
	return applytest.Dies(work)
}

// countSteps returns the number of steps at which a kill could end some work.
func (s *shop) countSteps(work func()) int {
	before := s.stepsLeft
	work()
	return before - s.stepsLeft
}

func (s *shop) recover() (r *apply.Recovered, err error) {
	err = s.On(s.fault, func(o apply.Options) (err error) {
		o.Now, o.Run.Started = s.now, s.now()
		r, err = apply.Recover(context.Background(), o)
		return err
	})
	return r, err
}

func (s *shop) checkpoints() (all []*checkpoint.Checkpoint) {
	err := s.On(nil, func(o apply.Options) (err error) {
		all, err = checkpoint.StoreOn(o.Host).List()
		return err
	})
	if err != nil {
		s.t.Fatal(err)
	}
	return all
}

// checkNothingIsLost wants each acknowledged row in the live data or in a listed checkpoint, and each photo in the library.
func (s *shop) checkNothingIsLost() {
	s.checkWhole("the end of a run")
	found := s.rows()
	for _, c := range s.checkpoints() {
		err := filepath.WalkDir(filepath.Join(s.RootDir, catalog, c.ID), func(file string, e fs.DirEntry, err error) error {
			if err == nil && e.Name() == filepath.Base(libraryDir) {
				return errors.New(file + " is excluded")
			}
			found = append(found, filepath.Base(file))
			return err
		})
		if err != nil {
			s.t.Fatal(err)
		}
	}
	for _, name := range s.acknowledged {
		if !slices.Contains(found, name) || s.read(libraryDir+"/"+name) != name {
			s.t.Fatalf("%s is lost", name)
		}
	}
}

// state returns the version, the schema and the rows.
func (s *shop) state() string {
	return fmt.Sprintf("code %s, schema %s, %s", s.version(), s.read(schemaFile), s.rows())
}

func (s *shop) wantState(want string) {
	s.t.Helper()
	if got := s.state(); got != want || !s.isRunning() {
		s.t.Fatalf("the shop has %s, want %s; it runs: %t", got, want, s.isRunning())
	}
}
