package database

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"

	"golem/internal/phrases"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/system/room"
	"golem/scrolls"
)

// A dump is loaded into a scratch database, which then takes the place of the present one. So applications never see half
// of a dump, and no present data is overwritten.

const (
	scratchPrefix = "golem_restoring_"
	savedPrefix   = "before-restore-"
)

func scratchNameOf(database string) string { return scratchPrefix + port.HashText(database)[:16] }

// A Load is a request to restore one database.
type Load struct {
	Name string
	// Dump and Roles are the files that Server.Dump and Server.DumpRoles wrote. Roles may be "". The progress is saved
	// beside the dump, under its name plus ProgressSuffix.
	Dump, Roles string
	Definition  json.RawMessage // may be nil
	// Declared has the arguments of the database's glyph, if there is one. They win over the dump.
	Declared scrolls.Attrs
	// Replace allows a database that has tables, and leaves existing roles alone.
	Replace bool
	// Resume is true if an earlier attempt failed or was killed.
	Resume bool
	// Standalone is for a file that a person names, which may come from another server. The database must exist, and keeps its
	// owner, its encoding and who may connect. No progress is saved, and the caller locks the DumpsDir.
	Standalone bool
	// AsideDir gets the dump of the earlier data; "" for the DumpsDir.
	AsideDir string
}

// ProgressSuffix ends the name of the file that Load.Resume reads. Without that file, the dump is loaded again, and rows
// that were written since the earlier attempt are only in the saved copy.
const ProgressSuffix = ".progress"

// A loadClient is the part of a client that loads a dump, in the order of these methods.
type loadClient interface {
	// loadRoles creates the missing roles. Without Replace, it also completes the settings and grants of existing roles.
	loadRoles(ctx context.Context, l *loading, sql string) error
	dropScratch(ctx context.Context, name string) error
	// fillScratch creates the scratch database from the dump. It adds the objects that did not load to the progress.
	fillScratch(ctx context.Context, l *loading) error
	// swap moves the present data to the database l.aside(), and the scratch database to its place. It can be repeated as
	// long as the scratch database exists. After an error, unchanged reports whether the present data is certainly in place.
	swap(ctx context.Context, l *loading) (unchanged bool, err error)
	// loadPostponed tries the postponed objects in the swapped database, and returns those that are still missing.
	loadPostponed(ctx context.Context, l *loading) ([]Missing, error)
	// relink handles the links with other databases, which the swap has left with the earlier data. It can be repeated. It
	// returns sentences for the user, and the objects that still need the earlier data.
	relink(ctx context.Context, l *loading) (notes []string, stuck []Missing, err error)
	// saveAside dumps the earlier data, and returns the file's path.
	saveAside(ctx context.Context, l *loading) (string, error)
}

// A loading is a Load in progress.
type loading struct {
	Load
	loadProgress
	before   *catalog  // the server at the start of this attempt
	inside   *contents // of the present database, at that time
	scratch  string
	dir      string // for the dump of the earlier data
	definers definerChange
}

// A loadProgress is saved when the scratch database is complete.
type loadProgress struct {
	Hash    string    `json:"hash"` // of the dump
	Time    string    `json:"time"`
	HadData bool      `json:"had_data"`
	Missing []Missing `json:"missing,omitempty"`
	// Postponed and Extensions did not load in the scratch database, and are tried again after the swap.
	Postponed  []tocFailure `json:"postponed,omitempty"`
	Extensions []string     `json:"extensions,omitempty"`
}

// aside returns the name of the database that has the earlier data until that is dumped.
func (l *loading) aside() string {
	const maxPrefix = 36
	return strings.ToValidUTF8(l.Name[:min(len(l.Name), maxPrefix)], "") + "_before_" + l.Time
}

// savedPath returns the path of a file with the earlier data.
func (l *loading) savedPath(extension string) string {
	return filepath.Join(l.dir, savedPrefix+l.Time+extension)
}

// describeDump names the dump in a message. Only a standalone dump has a path that the user knows.
func (l *loading) describeDump() string {
	if l.Standalone {
		return l.Dump
	}
	return "the file"
}

// readProgress reports whether this attempt continues one that loaded the same dump to its end. Otherwise it starts anew.
func (l *loading) readProgress() (bool, error) {
	l.HadData = l.inside.Tables+l.inside.Others > 0
	l.Time = strings.Replace(time.Now().UTC().Format("20060102_150405.000"), ".", "_", 1)
	if l.Standalone {
		return false, nil
	}
	sum := sha256.New()
	if err := withFile(l.Dump, func(dump *os.File) error { _, err := io.Copy(sum, dump); return err }); err != nil {
		return false, err
	}
	l.Hash = fmt.Sprintf("%x", sum.Sum(nil))
	text, err := os.ReadFile(l.Dump + ProgressSuffix)
	if err != nil || !l.Resume {
		return false, unlessMissing(err)
	}
	var saved loadProgress
	if err := json.Unmarshal(text, &saved); err != nil {
		return false, failed(err, "read %s", l.Dump+ProgressSuffix)
	}
	// A database without data has nothing to lose, and an undo may have dropped it since.
	if saved.Hash != l.Hash || !l.HadData {
		return false, nil
	}
	l.loadProgress = saved
	return true, nil
}

func (l *loading) saveProgress() error {
	if l.Standalone {
		return nil
	}
	return writeWhole(l.Dump+ProgressSuffix, func(f *os.File) error { return json.NewEncoder(f).Encode(l.loadProgress) })
}

func (l *loading) removeProgress() error {
	if l.Standalone {
		return nil
	}
	return errors.Join(unlessMissing(os.Remove(l.Dump+ProgressSuffix)), host.SyncDir(filepath.Dir(l.Dump)))
}

// Load restores a database that is missing or has no tables, or any database with Replace. It calls Stage and Swap.
func (s Server) Load(ctx context.Context, request Load) (Loaded, error) {
	if s.Err != nil {
		return Loaded{}, s.Err
	}
	if !request.Standalone { // a module's restore uses the same scratch database
		lock, err := Lock(ctx, s.w.Host, s.DumpsDir(request.Name))
		if unlessMissing(err) != nil {
			return Loaded{}, err
		}
		defer lock.Close()
	}
	var loaded Loaded
	staged, err := s.Stage(ctx, request)
	if err == nil {
		loaded, err = staged.Swap(ctx)
	}
	return loaded, failed(err, "restore the database %s", request.Name)
}

// A Staged is a dump that is loaded into its scratch database.
type Staged struct {
	server    Server
	load      *loading
	isSwapped bool // by an earlier attempt
}

// Stage loads the scratch database, and leaves the present one as it is. It stops before the server's disk is full. After
// an error, no scratch database stays. With Resume, Stage skips the parts that an earlier attempt has finished.
func (s Server) Stage(ctx context.Context, request Load) (*Staged, error) {
	if s.Err != nil {
		return nil, s.Err
	}
	l := &loading{Load: request, scratch: scratchNameOf(request.Name), dir: cmp.Or(request.AsideDir, s.DumpsDir(request.Name))}
	staged := &Staged{server: s, load: l}
	if err := staged.stage(ctx); err != nil {
		return nil, inOneLine(err)
	}
	return staged, nil
}

func (st *Staged) stage(ctx context.Context) (err error) {
	s, l := st.server, st.load
	if l.before, err = s.client.catalog(ctx); err != nil {
		return err
	}
	if why := (&server{catalog: l.before}).refusesChanges(s.Engine); why != nil {
		return why
	}
	if l.Standalone && l.before.database(l.Name) == nil {
		return fmt.Errorf("there is no database %s. golem apply creates it", l.Name)
	}
	if l.inside, err = s.contents(ctx, l.Name); err != nil {
		return err
	}
	isLoaded, err := l.readProgress()
	st.isSwapped = isLoaded && l.before.database(l.scratch) == nil
	switch {
	case err != nil || isLoaded:
		return err
	case l.inside.Tables > 0 && !l.Replace && !l.Resume:
		return fmt.Errorf("it has %s already", phrases.Counted(l.inside.Tables, "table"))
	}
	if err := st.fill(ctx); err != nil {
		return st.giveUp(ctx, err)
	}
	return nil
}

func (st *Staged) fill(ctx context.Context) error {
	s, l := st.server, st.load
	if err := st.discard(ctx); err != nil {
		return err
	}
	dump, err := os.Stat(l.Dump)
	if err != nil {
		return err
	}
	// Binary data is twice as long in a dump. Most databases need far more, which only the load itself can tell.
	if err := room.Check(s.DataDir, dump.Size()/2); err != nil {
		return err
	}
	if l.Roles != "" {
		sql, err := os.ReadFile(l.Roles)
		if err == nil {
			err = s.client.loadRoles(ctx, l, string(sql))
		}
		if err == nil {
			err = s.recordRestoredUsers(ctx, l)
		}
		if err != nil {
			return failed(err, "load the roles")
		}
	}
	if err := s.watchRoom(ctx, func(ctx context.Context) error { return s.client.fillScratch(ctx, l) }); err != nil {
		return err
	}
	return l.saveProgress()
}

// watchRoom is room.Watch for the server's data directory, and for PostgreSQL's log and tablespaces, which may lie elsewhere.
func (s Server) watchRoom(ctx context.Context, work func(context.Context) error) error {
	for _, link := range append(glob(s.w, s.DataDir+"/pg_wal"), glob(s.w, s.DataDir+"/pg_tblspc/*")...) {
		if dir, err := filepath.EvalSymlinks(link); err == nil && !host.Beneath(dir, s.DataDir) {
			inner := work
			work = func(ctx context.Context) error { return room.Watch(ctx, dir, inner) }
		}
	}
	return room.Watch(ctx, s.DataDir, work)
}

// discard deletes the progress first: without a scratch database, it would mean that the swap is done.
func (st *Staged) discard(ctx context.Context) error {
	if err := st.load.removeProgress(); err != nil {
		return err
	}
	return st.server.client.dropScratch(ctx, st.load.scratch)
}

// giveUp drops the scratch database after a failure, and returns the cause.
func (st *Staged) giveUp(ctx context.Context, cause error) error {
	if st.discard(context.WithoutCancel(ctx)) != nil {
		return fmt.Errorf("%w; the next attempt drops the database %s", cause, st.load.scratch)
	}
	return cause
}
