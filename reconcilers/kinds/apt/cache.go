package apt

import (
	"context"
	"slices"
	"sync"

	"golem/reconcilers/host"
	"golem/reconcilers/kinds/apt/purge"
	"golem/reconcilers/kinds/apt/scripts"
	"golem/reconcilers/kinds/apt/txn"
	"golem/reconcilers/port"
	"golem/reconcilers/system/aptget"
	"golem/reconcilers/system/dpkg"
	"golem/scrolls"
)

// A cache holds dpkg's database, and the package changes planned so far in this run. It is discarded whenever the host
// has to be read again.
type cache struct {
	once sync.Once
	db   *dpkg.Database
	err  error

	mu sync.Mutex
	// predicted holds the state that each changed package will have after the changes planned so far.
	predicted map[string]dpkg.State
	// touched lists the packages changed by the transactions planned so far, in order. askedBy maps each package to the
	// glyph that caused its change. debs maps it to a .deb file if no repository has that version.
	touched []string
	askedBy map[string]scrolls.Key
	debs    map[string]*txn.Deb
	// replaces is set once a transaction removes a package or changes its version. restored holds the packages that
	// return to their original state.
	replaces bool
	restored map[string]bool
	// declared are the scroll's glyphs, by package.
	declared map[string][]*scrolls.Glyph
	// simulated caches apt's simulations, keyed by all their inputs.
	simulated map[string]simulation
	// recovering is set if an interrupted run has to be undone first.
	recovering bool
	// unread holds the error for each repository that apt cannot read during planning. open marks the packages whose
	// version and dependencies will only be known during the apply.
	unread map[scrolls.Key]error
	open   map[string]bool
	// following has the purge mode for removing each package that an upgrade installed in place of another. The mode is
	// that of the declared package which pulled it in, and which this run removes too.
	following map[string]purge.Mode
	// dependencies is the dependency graph of db. The method graph builds it on first use.
	dependencies *dpkg.Graph
}

// A view gives access to the host's packages, including the changes planned so far.
type view struct {
	ctx context.Context
	w   *port.World
	*cache
	// session runs apt and dpkg, and records their scripts' file changes. It is nil unless a change is being applied or
	// undone.
	session scripts.Session
	// env is added to the environment of the programs that run in the session.
	env []string
}

// apt returns an apt client. If v.session is set, commands run through it, so that their file changes can be recorded.
func (v view) apt() aptget.Client {
	if v.session == nil {
		return aptget.New(v.ctx, v.w, func(c host.Command) (host.Output, error) { return v.w.Host.Do(v.ctx, c) })
	}
	return aptget.New(v.ctx, v.w, func(c host.Command) (host.Output, error) {
		c.Env = slices.Concat(c.Env, v.env)
		return v.session.Run(c)
	})
}

// recorder returns the Recorder that tracks the changes of maintainer scripts on this host.
func (v view) recorder() scripts.Recorder { return scripts.For(v.ctx, v.w, v.db) }

// graph returns the dependencies among the packages on the host.
func (c *cache) graph() *dpkg.Graph {
	if c.dependencies == nil {
		c.dependencies = dpkg.NewGraph(c.db.Packages)
	}
	return c.dependencies
}

// look returns a view of the packages. It queries dpkg only on the first call for a cache.
func look(ctx context.Context, w *port.World) (view, error) {
	v := view{ctx: ctx, w: w, cache: cacheOf(w)}
	v.once.Do(func() {
		if !w.Host.Booted {
			v.err = host.ErrText("a package needs a live Debian host, not a file tree")
			return
		}
		v.db, v.err = aptget.ReadDpkg(ctx, w.Host)
	})
	return v, v.err
}

// cacheOf returns the package cache stored in w. Its db is nil until dpkg has been queried.
func cacheOf(w *port.World) *cache {
	return port.Remember(w, "packages", func() *cache {
		return &cache{
			predicted: map[string]dpkg.State{}, askedBy: map[string]scrolls.Key{}, debs: map[string]*txn.Deb{}, declared: map[string][]*scrolls.Glyph{},
			simulated: map[string]simulation{}, restored: map[string]bool{}, unread: map[scrolls.Key]error{}, open: map[string]bool{},
			following: map[string]purge.Mode{},
		}
	})
}

// Read returns the host's dpkg database.
func Read(ctx context.Context, w *port.World) (*dpkg.Database, error) {
	v, err := look(ctx, w)
	return v.db, err
}

// IsInstalled reports whether a package will be installed after the changes planned so far.
func IsInstalled(ctx context.Context, w *port.World, resource string) (bool, error) {
	v, err := look(ctx, w)
	return err == nil && v.state(resource).Installed(), err
}

// state returns the state that a package will have after the changes planned so far.
func (c *cache) state(resource string) dpkg.State {
	c.mu.Lock()
	defer c.mu.Unlock()
	if s, ok := c.predicted[resource]; ok {
		return s
	}
	return c.db.State(resource)
}

func (c *cache) predict(resource string, s dpkg.State) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.predicted[resource] = s
}

// touch records that a transaction changes a package, and which glyph caused that.
func (c *cache) touch(e txn.Effect, key scrolls.Key) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !slices.Contains(c.touched, e.Resource) {
		c.touched = append(c.touched, e.Resource)
	}
	c.askedBy[e.Resource], c.debs[e.Resource] = key, e.Deb
	c.replaces = c.replaces || e.From.Installed()
}

// pending lists the packages that are planned for installation, but are not on the host yet.
func (c *cache) pending() []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	var names []string
	for resource, s := range c.predicted {
		if s.Installed() && c.db != nil && !c.db.State(resource).Installed() {
			names = append(names, resource)
		}
	}
	slices.Sort(names)
	return names
}

// installer returns the glyph for which an earlier transaction of this run installs a package;
// "" if none does.
func (c *cache) installer(resource string) scrolls.Key {
	c.mu.Lock()
	defer c.mu.Unlock()
	if s, ok := c.predicted[resource]; ok && s.Installed() {
		return c.askedBy[resource]
	}
	return ""
}

// keyOf returns the key of the first glyph that declares a package. Without one, it derives a key from the package's name.
func (c *cache) keyOf(resource string) scrolls.Key {
	if declared := c.declared[resource]; len(declared) > 0 {
		return declared[0].Key
	}
	return KeyOf(resource)
}

// onHost returns a package that is installed on the host now; nil if it is not.
func (c *cache) onHost(resource string) *dpkg.Package {
	if p := c.db.Packages[resource]; p != nil && p.Installed() {
		return p
	}
	return nil
}

// answered returns the cached result of a simulation.
func (c *cache) answered(question string) (simulation, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	said, asked := c.simulated[question]
	return said, asked
}

func (c *cache) answer(question string, said simulation) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.simulated != nil {
		c.simulated[question] = said
	}
}
