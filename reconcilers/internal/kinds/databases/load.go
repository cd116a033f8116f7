package databases

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls"
)

// A dump is loaded into a scratch database, which then takes the place of the present one. So applications never see half
// of a dump, and no present data is overwritten.

const scratchPrefix = "golem_restoring_"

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
}

// ProgressSuffix ends the name of the file that Load.Resume reads. Without that file, the dump is loaded again, and rows
// that were written since the earlier attempt are only in the saved copy.
const ProgressSuffix = ".progress"

// A loadClient is the part of a client that loads a dump, in the order of these methods.
type loadClient interface {
	// loadRoles creates the missing roles. Without Replace, it also completes the settings and grants of existing roles.
	loadRoles(ctx context.Context, l *loading, sql string) error
	dropScratch(ctx context.Context, name string) error
	// fillScratch creates the scratch database from the dump.
	fillScratch(ctx context.Context, l *loading) error
	// swap moves the present data to the database l.aside(), and the scratch database to its place. It can be repeated as
	// long as the scratch database exists. After an error, unchanged reports whether the present data is certainly in place.
	swap(ctx context.Context, l *loading) (unchanged bool, err error)
	// saveAside dumps the earlier data, and returns the file's path.
	saveAside(ctx context.Context, l *loading) (string, error)
}

// A loading is a Load in progress.
type loading struct {
	Load
	loadProgress
	before  *catalog  // the server at the start of this attempt
	inside  *contents // of the present database, at that time
	scratch string
	dir     string // for the dump of the earlier data
}

// A loadProgress is saved when the scratch database is complete.
type loadProgress struct {
	Hash    string `json:"hash"` // of the dump
	Time    string `json:"time"`
	HadData bool   `json:"had_data"`
}

// aside returns the name of the database that has the earlier data until that is dumped.
func (l *loading) aside() string {
	const maxPrefix = 36
	return strings.ToValidUTF8(l.Name[:min(len(l.Name), maxPrefix)], "") + "_before_" + l.Time
}

// savedPath returns the path of a file with the earlier data.
func (l *loading) savedPath(extension string) string {
	return filepath.Join(l.dir, "before-restore-"+l.Time+extension)
}

// Load restores a database that is missing or has no tables, or any database with Replace. It returns a sentence that says
// where the earlier data is, or "" if there was none.
func (s Server) Load(ctx context.Context, request Load) (aside string, err error) {
	if s.Err != nil {
		return "", s.Err
	}
	server, name, _ := strings.Cut(ItemName(s.Engine, s.Port, request.Name), "-")
	l := &loading{Load: request, scratch: scratchPrefix + port.HashText(request.Name)[:16], dir: filepath.Join("/var/backups", server, name)}
	if err = s.putInPlace(ctx, l); err == nil {
		aside, err = s.finish(ctx, l)
	}
	return aside, inOneLine(failed(err, "restore the database %s", l.Name))
}

// putInPlace loads the scratch database and swaps it in. It skips the parts that an earlier attempt has finished.
func (s Server) putInPlace(ctx context.Context, l *loading) (err error) {
	if l.before, err = s.client.catalog(ctx); err != nil {
		return err
	}
	if why := (&server{catalog: l.before}).refusesChanges(s.Engine); why != nil {
		return why
	}
	if l.inside, err = s.contents(ctx, l.Name); err != nil {
		return err
	}
	isLoaded, err := l.readProgress()
	switch {
	case err != nil:
		return err
	case isLoaded && l.before.database(l.scratch) == nil:
		return nil
	case l.inside.Tables > 0 && !l.Replace && !l.Resume:
		return fmt.Errorf("it has %s already", port.Counted(l.inside.Tables, "table"))
	case !isLoaded:
		if err := s.prepareScratch(ctx, l); err != nil {
			return s.giveUp(ctx, l, err)
		}
	}
	unchanged, err := s.client.swap(ctx, l)
	if err != nil && unchanged {
		return s.giveUp(ctx, l, err)
	}
	return err
}

// readProgress reports whether this attempt continues one that loaded the same dump to its end. Otherwise it starts anew.
func (l *loading) readProgress() (bool, error) {
	sum := sha256.New()
	if err := l.withDump(func(dump *os.File) error { _, err := io.Copy(sum, dump); return err }); err != nil {
		return false, err
	}
	l.Hash, l.HadData = fmt.Sprintf("%x", sum.Sum(nil)), l.inside.Tables+l.inside.Others > 0
	l.Time = strings.Replace(time.Now().UTC().Format("20060102_150405.000"), ".", "_", 1)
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

func (l *loading) withDump(use func(*os.File) error) error {
	dump, err := os.Open(l.Dump)
	if err != nil {
		return err
	}
	defer dump.Close()
	return use(dump)
}

func (s Server) prepareScratch(ctx context.Context, l *loading) error {
	if err := s.discardScratch(ctx, l); err != nil {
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
	if err := s.client.fillScratch(ctx, l); err != nil {
		return err
	}
	return writeWhole(l.Dump+ProgressSuffix, func(f *os.File) error { return json.NewEncoder(f).Encode(l.loadProgress) })
}

// discardScratch deletes the progress first: without a scratch database, it would mean that the swap is done.
func (s Server) discardScratch(ctx context.Context, l *loading) error {
	if err := errors.Join(unlessMissing(os.Remove(l.Dump+ProgressSuffix)), host.SyncDir(filepath.Dir(l.Dump))); err != nil {
		return err
	}
	return s.client.dropScratch(ctx, l.scratch)
}

// giveUp drops the scratch database after a failure, and returns the cause.
func (s Server) giveUp(ctx context.Context, l *loading, cause error) error {
	if s.discardScratch(context.WithoutCancel(ctx), l) != nil {
		return fmt.Errorf("%w; the next attempt drops the database %s", cause, l.scratch)
	}
	return cause
}

// finish completes golem's grants, moves the earlier data from the server to a file, and returns the sentence for Load.
func (s Server) finish(ctx context.Context, l *loading) (string, error) {
	if err := s.client.cover(ctx, l.Name); err != nil {
		return "", failed(err, "apply the grants")
	}
	now, err := s.client.catalog(ctx)
	if err != nil {
		return "", err
	}
	var facts, created []string
	where := ""
	if now.database(l.aside()) != nil {
		where = s.retireAside(ctx, l)
	} else if l.HadData {
		where = l.dir // an earlier attempt has saved it
	}
	if where != "" {
		facts = append(facts, fmt.Sprintf("earlier data of %s is in %s", host.Quoted(l.Name), where))
	}
	for _, u := range now.Users {
		if l.Replace && u.Login && l.before.user(address{Name: u.Name, Host: u.Host}) == nil {
			created = append(created, u.Name)
		}
	}
	if len(created) > 0 { // somebody may have dropped them on purpose
		facts = append(facts, "restore brought back "+port.NounNames("user", union(created)))
	}
	if len(facts) == 0 {
		return "", nil
	}
	return "The " + strings.Join(facts, ", and the ") + ".", nil
}

// retireAside dumps and drops the database with the earlier data, and says where that data is; "" if there is none.
// An error only leaves that database on the server: damage to it may be the reason for the restore.
func (s Server) retireAside(ctx context.Context, l *loading) (where string) {
	inside, err := s.client.contents(ctx, l.aside())
	if err == nil && (l.HadData || inside.Tables+inside.Others > 0) {
		where, err = s.client.saveAside(ctx, l)
	}
	if err == nil {
		err = s.client.dropScratch(ctx, l.aside())
	}
	if err != nil {
		return fmt.Sprintf("the database %s, which no backup has (%v)", host.Quoted(l.aside()), inOneLine(err))
	}
	return where
}

// save writes a file in l.dir, unless an earlier attempt did. A new directory belongs to owner, or to root if that is nil.
func (l *loading) save(file string, owner *host.Credentials, write func(*os.File) error) (string, error) {
	if _, err := os.Lstat(file); !errors.Is(err, fs.ErrNotExist) {
		return file, err
	}
	if err := errors.Join(ensureDir(filepath.Dir(l.dir), 0o755, nil), ensureDir(l.dir, 0o700, owner)); err != nil {
		return "", err
	}
	return file, writeWhole(file, write)
}

func ensureDir(dir string, mode fs.FileMode, owner *host.Credentials) error {
	if _, err := os.Lstat(dir); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	err := errors.Join(os.MkdirAll(dir, mode), os.Chmod(dir, mode), host.SyncDir(filepath.Dir(dir)))
	if err == nil && owner != nil {
		err = os.Lchown(dir, owner.UID, owner.GID)
	}
	return err
}

// writeWhole creates a private file, which gets its name only when it is complete and on the disk.
func writeWhole(name string, write func(*os.File) error) error {
	err := host.ReplaceFile(name, "unfinished-", func(f *os.File) error { return errors.Join(write(f), f.Sync()) })
	if err != nil {
		return err
	}
	return host.SyncDir(filepath.Dir(name))
}

func unlessMissing(err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}
