// Package load finds and loads a command's scroll, with its variables, its inventory and its data from the host.
package load

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"golem/commands/command"
	"golem/commands/fleet"
	"golem/commands/fleet/hostlist"
	"golem/commands/secrets"
	"golem/internal/phrases"
	"golem/plan"
	"golem/reconcilers"
	"golem/reconcilers/system/facts"
	"golem/reconcilers/verify/checks"
	"golem/scrolls"
)

// A Loader loads scrolls for one CLI command. It reads the inventory and each piped --var-file only once.
type Loader struct {
	Paths        []string           // the arguments that name a scroll; more than one is a usage error
	Choice       *plan.Choice       // --target and --exclude
	ValidateOnly bool               // the scroll is only checked, and will not be planned
	SkipOutputs  bool               // do not read the inventory's saved outputs
	OnRead       func(path string)  // if set, is called for each file that a local load depends on
	Inventory    *scrolls.Inventory // nil until one has been read

	IsUnattended bool // nobody approves the plan

	list          *hostlist.List // set by OpenList, if the inventory gives this host the command's scrolls
	env           *command.Env
	secretKey     secrets.Key
	parsed        scrolls.ParseCache     // for the loads of other hosts; a local load frees its syntax trees
	sensitiveVars sync.Map               // the names of sensitive variables; the loads for --on run concurrently
	pipedVarFiles map[string][]byte      // the content of each --var-file that is a pipe
	readIdentity  func() ([]byte, error) // set by BufferPipes; if nil, each load reads --identity itself
}

// New returns a Loader for the running command.
func New(env *command.Env) *Loader {
	l := &Loader{env: env}
	if env.Spec.TakesScroll {
		l.Paths = env.Args.Slice()
	}
	return l
}

// Relocated returns a Loader for another copy of the scroll at path. relocate maps the paths of the scroll, the inventory
// and each --var-file to those of the copy. Call BufferPipes first.
func (l *Loader) Relocated(ctx context.Context, path string, relocate func(string) string) (_ *Loader, err error) {
	env := *l.env
	env.Global.VarFiles = nil
	for _, file := range l.env.Global.VarFiles {
		env.Global.VarFiles = append(env.Global.VarFiles, relocate(file))
	}
	other := New(&env)
	other.Paths, other.pipedVarFiles, other.readIdentity = []string{relocate(path)}, l.pipedVarFiles, l.readIdentity
	if l.Inventory != nil {
		other.Inventory, err = other.openInventory(ctx, relocate(l.Inventory.Path))
	}
	return other, err
}

// A DataReader reads the values of one data block from a host.
type DataReader = func(*scrolls.Glyph) (map[string]string, error)

// Load loads the named scroll, or the one in the current directory, and reads its data blocks from the host.
func (l *Loader) Load(ctx context.Context) (*scrolls.Scroll, error) {
	scroll, err := l.load(ctx, l.DataReader(ctx))
	return scroll, cmp.Or(err, l.SecretKeyErr())
}

// LoadWithoutData is like Load, but leaves the values of data blocks unknown.
func (l *Loader) LoadWithoutData(ctx context.Context) (*scrolls.Scroll, error) {
	return l.load(ctx, nil)
}

func (l *Loader) load(ctx context.Context, read DataReader) (*scrolls.Scroll, error) {
	if l.env.Job != nil {
		return l.env.Job.Scroll()
	}
	path, o, err := l.LocalScroll(ctx)
	if err != nil {
		return nil, err
	}
	o.Read = read
	return scrolls.Load(path, o)
}

// LoadPreview loads an inventory host's scroll without connecting to the host, and also returns its preview. m may be nil.
func (l *Loader) LoadPreview(ctx context.Context, m *scrolls.Member, path string) (*scrolls.Scroll, *scrolls.Preview, error) {
	o := l.OfflineOptions(ctx, m)
	o.Preview = &scrolls.Preview{}
	scroll, err := scrolls.Load(path, o)
	return scroll, o.Preview, err
}

// scrollPath returns the scroll path from the command line, or "." if there is none.
func (l *Loader) scrollPath() (string, error) {
	args := l.Paths
	path := cmp.Or(args...)
	if len(args) > 1 {
		return "", l.env.Usagef("it takes one scroll, not %d", len(args))
	}
	if path == "" && len(args) > 0 {
		return "", l.env.Usagef("the path of the scroll is empty; perhaps a variable in it is not set")
	}
	path = cmp.Or(path, ".")
	if plan.IsSaved(path) {
		shown := plan.Printable(path)
		return "", phrases.WithHint(
			fmt.Sprintf("read scroll %s: it is a saved plan", shown), fmt.Sprintf("golem show %s shows it, golem apply %s does it", shown, shown),
		)
	}
	return path, nil
}

// baseOptions returns the load options that are the same for every host.
func (l *Loader) baseOptions(ctx context.Context) scrolls.Options {
	return scrolls.Options{
		Kinds: reconcilers.Kinds(), Checks: checks.Kinds, Data: facts.DataKinds, Environ: os.Environ(),
		Name: l.env.Global.Name, Vars: l.env.Global.Vars, VarFiles: l.env.Global.VarFiles, Piped: l.readPipe,
		Identity: l.env.Global.Identity, ReadIdentity: l.readIdentity, LeftOut: l.Choice.LeavesOut,
		Interrupt: ctx.Done(), Validating: l.ValidateOnly,
		NoteSensitive: func(name string) { l.sensitiveVars.Store(name, true) },
	}
}

// IsSensitive reports whether a loaded scroll or module has a sensitive variable of that name.
func (l *Loader) IsSensitive(variable string) bool {
	_, ok := l.sensitiveVars.Load(variable)
	return ok
}

// LocalOptions returns the options for loading a scroll for this host.
func (l *Loader) LocalOptions(ctx context.Context) scrolls.Options {
	o := l.baseOptions(ctx)
	o.Facts, o.HostPolicy, o.Note = l.env.Facts(), l.env.SettingsPath(), l.OnRead
	o.Journal = l.env.JournalPath
	if !o.Validating {
		o.DefaultName = func(source string) string { return fleet.NameInOtherClone(ctx, source, l.appliedClones) }
	}
	return o
}

// appliedClones returns the git clones that this host's scrolls were applied from. It ignores an unreadable journal,
// which any command that needs the journal reports later.
func (l *Loader) appliedClones() fleet.AppliedClones {
	all, _ := command.QueryJournal(l.env, fleet.ReadAppliedClones)
	return all
}

// OfflineOptions returns the options for loading a host's scroll without connecting to the host. m may be nil.
func (l *Loader) OfflineOptions(ctx context.Context, m *scrolls.Member) scrolls.Options {
	o := l.baseOptions(ctx)
	o.Facts, o.Offline, o.Inventory, o.Member = facts.Blank(), true, l.Inventory, m
	o.Parsed = &l.parsed
	return o
}

// RemoteOptions returns the options for loading a scroll for a host of --on.
func (l *Loader) RemoteOptions(ctx context.Context, h *fleet.Host, r fleet.RemoteSource) scrolls.Options {
	o := l.baseOptions(ctx)
	o.Facts, o.HostPolicy, o.HostDisk, o.Inventory, o.Member = r.Facts, r.PolicyPath, r.Disk, l.Inventory, h.InventoryEntry
	o.DefaultName, o.Parsed = r.DefaultName, &l.parsed
	if r.RecordSourceFile != nil {
		o.Note = l.trackSources(r.RecordSourceFile)
	}
	return o
}

// trackSources wraps record as a callback for scrolls.Options.Note, to collect a saved plan's source files. It records
// the inventory and its outputs file at once. It skips the user's age key, because somebody else may apply the plan.
func (l *Loader) trackSources(record func(path string)) func(string) {
	if l.Inventory != nil {
		if path, err := scrolls.Abs(l.Inventory.Path); err == nil {
			record(path)
			record(filepath.Join(filepath.Dir(path), scrolls.OutputsFile))
		}
	}
	key, _ := scrolls.Abs(l.env.Global.Identity) // loading the scroll reports a bad path later
	return func(path string) {
		if path != key {
			record(path)
		}
	}
}

// CheckAgeKey fails if --identity is missing and a scroll of every host needs it to decrypt variables.
func (l *Loader) CheckAgeKey(ctx context.Context, hosts []*fleet.Host) (err error) {
	for _, h := range slices.Backward(hosts) {
		paths, _ := l.ScrollPaths(h) // the caller has checked this error
		err = nil
		for _, path := range paths {
			err = cmp.Or(err, scrolls.CheckNeededKey(path, l.OfflineOptions(ctx, h.InventoryEntry)))
		}
		if err == nil {
			break
		}
	}
	return err
}

// Inputs returns the variables and paths needed to repeat the load of the scroll at path.
func (l *Loader) Inputs(path string) plan.SavedInputs {
	in := plan.SavedInputs{Path: path, Name: l.env.Global.Name, Vars: l.env.Global.Vars, Environ: os.Environ(), Piped: l.pipedVarFiles}
	for _, file := range l.env.Global.VarFiles {
		if full, err := scrolls.Abs(file); err == nil && l.pipedVarFiles[file] == nil {
			file = full
		}
		in.VarFiles = append(in.VarFiles, file)
	}
	if l.Inventory != nil {
		in.Inventory, _ = scrolls.Abs(l.Inventory.Path) // at worst, the plan is later refused as stale
	}
	in.Environ = slices.DeleteFunc(in.Environ, func(line string) bool { return !strings.HasPrefix(line, "GOLEM_VAR_") })
	return in
}

// ScrollChanges reloads a saved plan's scroll and, if the scroll has changed, returns the reason why the plan is stale.
// The plan file is self-contained, so it stays valid if the scroll or a variables file was deleted.
func (l *Loader) ScrollChanges(ctx context.Context, saved *plan.Saved) []string {
	in := saved.Body.Inputs
	if l.env.Job != nil && l.env.Job.Sources != "" && l.env.Job.Sources != in.Sources {
		return []string{fmt.Sprintf("a file of the scroll %s has changed", plan.Printable(saved.Head.Source))}
	}
	if in.Path == "" {
		return nil
	}
	for _, file := range append([]string{in.Path}, in.VarFiles...) {
		if _, err := os.Stat(file); errors.Is(err, fs.ErrNotExist) && in.Piped[file] == nil {
			return nil
		}
	}
	l.pipedVarFiles = in.Piped
	o := l.LocalOptions(ctx)
	o.Environ, o.VarFiles, o.Vars, o.Name = in.Environ, in.VarFiles, in.Vars, in.Name
	o.LeftOut = saved.Body.Choice.LeavesOut
	if planned := saved.Body.Scroll; planned != nil { // reuse the saved data values; DataChanges checks those
		o.Read = planned.Recall
	}
	changed := fmt.Sprintf("the scroll %s has changed", plan.Printable(in.Path))
	var now *scrolls.Scroll
	var err error
	if in.Inventory != "" {
		if l.Inventory, err = l.openInventory(ctx, in.Inventory); err == nil {
			err = l.addInventory(ctx, &o)
		}
	}
	if err == nil {
		now, err = scrolls.Load(in.Path, o)
	}
	if err != nil {
		return []string{changed + ", and cannot be read any more"}
	}
	if now.Digest != saved.Body.Digest {
		return []string{changed}
	}
	return nil
}

const exampleScroll = `name = "web"
file "/etc/motd" {
  content = "hello\n"
  mode    = "0644"
}`

// AddHint adds advice to a load error caused by a missing scroll. It returns other errors unchanged.
func (l *Loader) AddHint(err error) error {
	if errors.Is(err, scrolls.ErrNoScroll) {
		if _, statErr := os.Stat(scrolls.InventoryFile); statErr == nil && !l.env.IsRemote() && !l.env.Args.Present() {
			return phrases.WrapWithHint(err, scrolls.InventoryFile+" is the inventory, and no scroll; did you mean --on @all?")
		}
		return phrases.WrapWithHint(err, "golem new writes a first scroll. These five lines in a file main.hcl are one, too:\n"+exampleScroll)
	}
	if path := l.env.Args.First(); path != "" && errors.Is(err, fs.ErrNotExist) {
		if _, statErr := os.Stat(path); errors.Is(statErr, fs.ErrNotExist) {
			return phrases.WrapWithHint(err, "give the path of a .hcl file, of its directory, or of a saved plan; golem new writes a first scroll")
		}
	}
	return err
}

// WithNameHint adds the next step to the load error of a command that needs only the scroll's name.
func WithNameHint(err error, verb string) error {
	if errors.As(err, new(*command.UsageError)) {
		return err
	}
	return errors.Join(err, phrases.WithHint(
		verb+": golem cannot read the scroll, so it does not know its name",
		"golem "+verb+" --name NAME works without the scroll",
	))
}
