package runcmd

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"golem/apply"
	"golem/commands/command"
	"golem/commands/load"
	"golem/plan"
	"golem/plan/unchanged"
	"golem/reconcilers/data/checkpoint"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/system/facts"
	"golem/scrolls"
	"golem/state"
)

// A planCache stores the empty plan of an apply that had nothing to do, and the list of files that the apply read.
// While those files are unchanged, golem plan and golem apply finish without loading the scroll (docs/design/speed.md).
type planCache struct {
	env     *command.Env
	planner *planner

	mu        sync.Mutex        // guards entry.Inputs
	entry     *unchanged.Memory // the cache entry being built; nil unless file reads are being traced
	canReplan bool              // allows planCache.update to plan again after the run, and cache that plan
}

func newPlanCache(pl *planner) *planCache { return &planCache{env: pl.env, planner: pl} }

// isCacheable reports whether the command line asks for the plain plan of a whole scroll. Only that plan is cached.
func (opts *plannerOptions) isCacheable(env *command.Env) bool {
	isWholePlan := opts.appliesScroll() && opts.choice() == nil && !opts.noObserve
	if env.Host != nil && (checkpoint.StoreOn(env.Host).HasPending() || env.HasCheckpointOnFullDisk()) {
		return false
	}
	if isBypassed := opts.noCache || opts.step.leaver() != ""; isBypassed || !isWholePlan || slices.ContainsFunc(env.Global.VarFiles, load.IsPipe) {
		return false
	}
	return env.Args.Len() <= 1 && !plan.IsSaved(env.Args.First())
}

// lookup returns the cached empty plan if none of its inputs has changed, and otherwise nil. Even on a miss, it loads
// Host.Known from the cache, so that unchanged files need not be read again.
func (c *planCache) lookup(ctx context.Context) *plan.Plan {
	if _, err := c.planner.loader.ReadInventory(ctx); err != nil {
		return nil
	}
	file, key, err := c.fileAndKey()
	if err != nil {
		return nil
	}
	text, known := unchanged.Recall(ctx, file, key, c.env.JournalPath, c.env.Host)
	c.env.Host.Known = known
	if text == nil {
		return nil
	}
	p, err := plan.TellNothing(text)
	if err != nil {
		return nil
	}
	return p
}

// startTracing starts recording the files that the loader and the host read.
func (c *planCache) startTracing() {
	entry := &unchanged.Memory{Began: cmp.Or(c.planner.loader.List().LoadedAt(), time.Now()), Journal: c.env.JournalPath, Host: c.env.Host}
	c.entry, c.env.Host.Trace = entry, &host.Trace{}
	c.planner.loader.OnRead = func(path string) {
		c.mu.Lock()
		defer c.mu.Unlock()
		entry.Inputs = append(entry.Inputs, path)
	}
}

// stopTracing stops recording file reads and discards the unfinished cache entry, so this run's plan is not cached.
func (c *planCache) stopTracing() {
	// Cache nothing if planning itself changed the host, as apt-get update does for version = "latest": a cache hit
	// would skip that step.
	c.canReplan = c.entry != nil && !c.env.Host.Trace.Changed()
	c.entry, c.env.Host.Trace, c.planner.loader.OnRead = nil, nil, nil
}

// update fills the cache after a successful apply, if possible. It ignores errors, which only cause a later cache miss.
func (c *planCache) update(ctx context.Context, scroll *scrolls.Scroll, report *apply.Report) {
	isClean := report.Plan != nil && report.Recovered == nil && !report.Partial()
	switch {
	case scroll == nil || !isClean:
	case c.entry != nil:
		c.store(scroll, report.Plan)
	case !c.canReplan || c.env.Job != nil:
	case report.Plan.Traced() && hasOnlyTracedBlocks(scroll) && len(scroll.Glyphs()) >= MinGlyphsToReplan:
		c.replan(ctx)
	}
}

// MinGlyphsToReplan is the smallest scroll for which planning again after an apply, to fill the cache, pays off. Tests lower it.
var MinGlyphsToReplan = 100

// replan computes the plan that the next run would make, and caches it if it is empty. It reopens the host
// and reloads the scroll, so that the trace covers every input.
func (c *planCache) replan(ctx context.Context) {
	env := *c.env
	if env.OpenHost() != nil {
		return
	}
	defer env.Host.Close() //nolint:errcheck // the cache is optional, and the next run removes any leftovers
	env.Host.Known = c.env.Host.Known
	if env.Host.Wait(ctx, host.Tick) != nil { // wait until the timestamps of the files just written are reliable
		return
	}
	pl := newPlanner(&env, c.planner.opts)
	fresh := newPlanCache(pl)
	fresh.startTracing()
	g, err := pl.loadGoal(ctx)
	if err != nil || g.scroll.LostEntry != "" {
		return
	}
	if p, err := pl.plan(ctx, g); err == nil && ctx.Err() == nil {
		fresh.store(g.scroll, p)
	}
}

// store writes p and the traced inputs to the cache, if p is empty and cacheable.
func (c *planCache) store(scroll *scrolls.Scroll, p *plan.Plan) {
	text, ok := p.Nothing()
	if !ok || !hasOnlyTracedBlocks(scroll) {
		return
	}
	file, key, err := c.fileAndKey()
	if err != nil {
		return
	}
	c.entry.Key, c.entry.Plan = key, text
	_ = c.entry.Save(file)
}

// hasOnlyTracedBlocks reports whether the scroll uses only block types whose inputs the cache can track. It accepts
// every glyph kind, because Plan.Traced checks those.
func hasOnlyTracedBlocks(scroll *scrolls.Scroll) bool {
	known := []string{"scroll", "variable", "locals", "output", "policy", "retention", "adopt", "check", "precondition"}
	known = append(known, "host", "group") // of the inventory, whose digest is part of the cache's key
	for name := range scroll.BlockTypes() {
		if !slices.Contains(known, name) && port.KindOf(name) == nil {
			return false
		}
	}
	return true
}

// fileAndKey returns the scroll's cache file, and a hash of the plan's inputs other than files.
func (c *planCache) fileAndKey() (file string, key [32]byte, err error) {
	scroll, err := scrolls.Abs(c.env.Args.First())
	if err != nil {
		return "", key, err
	}
	name := sha256.Sum256([]byte(scroll + "\x00" + c.env.Global.Name))
	golem, err := os.Executable()
	if err != nil {
		return "", key, err
	}
	var st unix.Stat_t
	if err := unix.Stat(golem, &st); err != nil {
		return "", key, err
	}
	groups, err := os.Getgroups()
	if err != nil {
		return "", key, err
	}
	var loadedWith any // the scroll's inputs that tracing does not see
	if c.env.Job != nil {
		loadedWith = sha256.Sum256(c.env.Job.PackedScroll())
	} else if c.planner.loader.Inventory != nil {
		loadedWith = c.planner.loader.Inventory.Digest
	}
	o := c.env.JournalOptions()
	text, err := json.Marshal([]any{
		c.env.Version, host.StatOf(&st), os.Geteuid(), os.Getegid(), groups, c.env.JournalPath, o.Machine, o.Root,
		c.env.Host.Root, scroll, c.planner.loader.Inputs(scroll), c.env.Global.Identity, os.Getenv("PATH"),
		facts.Of(c.env.Host), loadedWith, c.planner.opts.step != nil,
	})
	return filepath.Join(c.env.JournalPath+state.UnchangedSuffix, hex.EncodeToString(name[:8])), sha256.Sum256(text), err
}
