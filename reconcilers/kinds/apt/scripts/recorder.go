package scripts

import (
	"context"
	"errors"

	"golem/reconcilers/host"
	"golem/reconcilers/kinds/apt/purge"
	"golem/reconcilers/kinds/apt/txn"
	"golem/reconcilers/port"
	"golem/reconcilers/system/aptget"
	"golem/reconcilers/system/dpkg"
	"golem/reconcilers/undo/watch"
	"golem/state"
)

// A Recorder tracks the changes that maintainer scripts make during transactions.
type Recorder interface {
	// Forecast cancels the purges of packages that have data, and returns the details for the plan.
	Forecast(b Batch) (*Forecast, error)
	// Begin stops the services of the packages to remove. A service may write data as it stops, so Begin then searches for
	// data again, and may cancel more purges. The results are journaled with the given Turn. It must be the transaction's
	// last one, because that is undone first.
	Begin(store port.Store, last *port.Turn, tx *txn.Transaction) (Session, error)
	// BeginUndo prepares to undo the transaction that s recorded. It may change the purge modes in targets.
	BeginUndo(store port.Store, s *state.Step, effects []txn.Effect, targets map[string]*txn.Target) (Session, error)
}

// A Session runs the apt and dpkg commands of one transaction, or of its undo.
type Session interface {
	// Run runs apt or dpkg.
	Run(c host.Command) (host.Output, error)
	// Unseen lists the files to back up before purging p. They do not belong to p, but its removal script may delete them,
	// and this Session would not record that.
	Unseen(p *dpkg.Package) ([]state.Kept, error)
	// Finish undoes the script changes of purged packages, and records those of the other packages.
	Finish() error
	// Abort is called in place of Finish if apt refuses an undo. It restores the data that the undo moved to the backups.
	Abort() error
}

// A Batch is the input of Forecast: a planned apt transaction, and the packages that it was requested for.
type Batch struct {
	Tx *txn.Transaction
	// Turns lists the packages that have their own plan entry. Leader is the main one, which gets the messages that
	// belong to no other.
	Turns  []string
	Leader string
	// Later returns the purge mode of each dependency that Tx makes unneeded, and that is removed at the end of the run.
	Later func() (map[string]purge.Mode, error)
}

// A Forecast predicts, for the plan, which packages are not purged, and which of their files are kept, backed up or restored.
type Forecast struct {
	// Spared holds the packages that are removed without a purge.
	Spared map[string]Spared
	// Details holds the additions to each package's plan entry.
	Details map[string]*Details
	// Stale lists the generated files whose original cannot be restored, so that their tools have to regenerate them.
	Stale []string
}

// Spared describes a package that is removed without a purge.
type Spared struct {
	// WasPurge is set if a planned purge was cancelled. To is the package's new target state.
	WasPurge bool
	To       dpkg.State
	// ForData is set if the purge is skipped because the package has data. It is only set while planning.
	ForData bool
}

// Details holds the messages and backups to add to one package's plan entry.
type Details struct {
	// Reason is appended to the explanation that the plan shows for the package.
	Reason        string
	VerboseReason string
	KeptData      []port.Remain
	Irreversible  []string
	BacksUp       []state.Kept
}

func newForecast() *Forecast {
	return &Forecast{Spared: map[string]Spared{}, Details: map[string]*Details{}}
}

func (f *Forecast) detailsOf(resource string) *Details {
	if f.Details[resource] == nil {
		f.Details[resource] = &Details{}
	}
	return f.Details[resource]
}

// A view gives access to the host, the journal and a snapshot of dpkg's database.
type view struct {
	ctx context.Context
	w   *port.World
	db  *dpkg.Database
}

// For returns a Recorder that logs apt's writes if the host can intercept them, and otherwise one that records nothing.
func For(ctx context.Context, w *port.World, db *dpkg.Database) Recorder {
	v := view{ctx, w, db}
	if why := whyUnwatched(w); why != nil {
		return unwatched{v, why}
	}
	return watched{v}
}

// whyUnwatched returns the reason that an apply cannot record apt's writes, or nil. A plan without root assumes that
// root will apply it.
func whyUnwatched(w *port.World) error {
	err := watch.Probe(w.Host)
	if !w.Applying && w.Host.UID != 0 && !errors.Is(err, watch.ErrUnsupported) {
		return nil
	}
	return err
}

// again returns a view with a freshly read dpkg database.
func (v view) again() (_ view, err error) {
	v.db, err = aptget.ReadDpkg(v.ctx, v.w.Host)
	return v, err
}

// isDeclared reports whether a package will be declared when the run is over.
func (v view) isDeclared(resource string) bool {
	return v.w.Needed(host.RecordKey(port.PackageSort, resource))
}

func (v view) isInstalled(resource string) bool { return v.db.State(resource).Installed() }

func (v view) isDir(at string) bool {
	n, err := v.w.Lstat(at)
	return err == nil && n.Type == host.Dir
}

// walkFiles calls visit for each non-directory at or below dir. It does not follow symlinks.
func walkFiles(w *port.World, dir string, visit func(path string) error) error {
	at, err := w.Resolve(dir, false)
	if err != nil {
		return nil //nolint:nilerr // skip a path behind a symlink that golem refuses to follow; no package's script uses it
	}
	dirs := w.Host.NewDirs()
	defer dirs.Close()
	return host.Walk(dirs, at.Real, func(path string, n host.Node) error {
		if n.Type == host.Dir {
			return nil
		}
		return visit(path)
	})
}
