package command

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"time"

	"github.com/urfave/cli/v3"

	"golem/commands/fleet"
	"golem/commands/status"
	"golem/commands/ui"
	"golem/internal/phrases"
	"golem/plan"
	"golem/reconcilers/data/checkpoint"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/system/facts"
	"golem/scrolls"
	"golem/state"
)

// Now returns the time that is recorded in the history. Tests replace it.
var Now = time.Now

// An Env is the environment of one running command.
type Env struct {
	Spec    *Spec
	Args    cli.Args
	Global  GlobalOptions
	UI      *ui.UI
	Version string     // golem's full version
	Job     *fleet.Job // set if a controller started this command with --on

	// Origin identifies a run that spans several hosts or scrolls. It is zero for any other.
	Origin state.Origin

	CommandLine []string // the unparsed arguments, without the program's name

	// OpenHost sets Host and JournalPath. Both stay empty on the controller of --on.
	Host        *host.Host
	JournalPath string

	parsed           *cli.Command
	hasLockedJournal bool
}

// NewEnv reads the global flags of a parsed command line, and stores its output flags in u.
func NewEnv(spec *Spec, c *cli.Command, u *ui.UI, version string) *Env {
	u.JSON, u.Quiet, u.Brief, u.Verbose = c.Bool("json"), c.Bool("quiet"), c.Bool("brief"), c.Bool("verbose")
	u.Secrets = &scrolls.Secrets{}
	env := &Env{Spec: spec, Args: c.Args(), Global: readGlobalOptions(c), UI: u, Version: version, Job: u.Job, parsed: c}
	if u.Job != nil {
		env.Origin = u.Job.Origin
	}
	return env
}

// Prepare validates the arguments and the global flags, and then calls Spec.Prepare.
func (env *Env) Prepare() (err error) {
	if env.Spec.CheckArgs != nil {
		err = env.Spec.CheckArgs(env)
	}
	if err == nil && !env.Spec.NoHost {
		err = CheckGlobalFlags(env)
	}
	if err == nil && env.Spec.Prepare != nil {
		err = env.Spec.Prepare(env)
	}
	return err
}

// IsRemote reports whether --on was given, which makes this golem the controller.
func (env *Env) IsRemote() bool { return env.parsed.IsSet("on") }

// WithHost opens the host, runs the callback, and closes the host. Closing deletes the files downloaded for a plan.
func (env *Env) WithHost(do func() error) (err error) {
	if err := env.RejectFlags("--%s goes with --on", flagsRequiringOn...); err != nil {
		return err
	}
	if err := env.OpenHost(); err != nil {
		return err
	}
	defer func() { err = cmp.Or(err, env.Host.Close()) }()
	env.configureHost()
	if err := do(); err != nil {
		if queueErr := env.runQueuedActions(); queueErr != nil {
			env.UI.PrintError(queueErr)
		}
		return err
	}
	for _, sentence := range env.Host.Unanswered.Take() { // no command succeeds without naming them
		env.UI.Warn("golem: ", sentence)
	}
	return env.runQueuedActions()
}

// ReopenHost replaces Host by a new one, which has cached nothing. Call it inside WithHost, after a long wait.
func (env *Env) ReopenHost() error {
	old := env.Host
	if err := env.OpenHost(); err != nil {
		env.Host = old
		return err
	}
	env.Host.PullsImages, env.Host.SkipsCheckpoints = old.PullsImages, old.SkipsCheckpoints
	env.configureHost()
	return old.Close()
}

func (env *Env) configureHost() {
	env.UI.Secrets = &env.Host.Secrets
	env.Host.Shows.All, env.Host.Shows.Protected = env.UI.Verbose, env.parsed.Bool("show-sensitive")
	env.Host.Run.ConvertsData = sync.OnceValue(func() []string {
		settings, _ := env.HostSettings() // an apply reports a broken golem.hcl, which must not block a rollback
		return settings.Upgrade.ConvertsData
	})
	if env.Job != nil {
		env.Job.UseHost(env.Host)
		env.Job.Outcome.Hostname = facts.Hostname(env.Host)
		if env.Job.Terminal != nil {
			env.Host.Terminal = env.UI.Stdin
		}
	}
}

// OpenHost sets Host and JournalPath according to --root and --state. Commands use WithHost instead.
func (env *Env) OpenHost() (err error) {
	if runtime.GOOS != "linux" {
		return phrases.WithHint("this command needs a Linux host, and this machine is none", "name one with --on HOST")
	}
	root := env.Global.Root
	if root != "" {
		if root, err = filepath.Abs(root); err != nil {
			return fmt.Errorf("find root: %w", err)
		}
	}
	if env.Host, err = host.OpenHost(root); err != nil {
		return err
	}
	if env.JournalPath, err = ResolveJournalPath(env.Global.State, root); err != nil {
		return err
	}
	if env.Global.ForImage && env.Host.HasOwnSystemd() {
		refusal := phrases.WithHint("prepare this system for an image: systemd has booted it",
			"leave out --for-image, and unset GOLEM_FOR_IMAGE; they are for a Dockerfile or a chroot")
		return errors.Join(refusal, env.Host.Close())
	}
	if env.Global.ForImage { // some steps of the modules run golem again
		if err := os.Setenv("GOLEM_FOR_IMAGE", "1"); err != nil {
			return errors.Join(err, env.Host.Close())
		}
	}
	env.Host.IsConfined, env.Host.ForImage = !env.Host.Booted, env.Global.ForImage
	env.Host.Running = env.JournalPath + state.RunningSuffix
	if rel, err := filepath.Rel(env.Host.Root, env.JournalPath); err == nil && rel != ".." && !strings.HasPrefix(rel, "../") {
		env.Host.Checkpoints = "/" + rel + checkpoint.CatalogSuffix
		for _, suffix := range append(state.Suffixes(env.JournalPath), checkpoint.CatalogSuffix) {
			env.Host.OwnFiles = append(env.Host.OwnFiles, "/"+rel+suffix) // no glyph may declare these
		}
	}
	return nil
}

// ResolveJournalPath returns the path given by --state, or else the default for the root and the user.
func ResolveJournalPath(given, root string) (string, error) {
	const name = "golem/planroom.db"
	switch {
	case given != "":
		return filepath.Abs(given)
	case root != "":
		return filepath.Join(root, "var/lib", name), nil
	case os.Geteuid() == 0:
		return filepath.Join("/var/lib", name), nil
	}
	if dir := os.Getenv("XDG_STATE_HOME"); filepath.IsAbs(dir) {
		return filepath.Join(dir, name), nil
	}
	home, err := os.UserHomeDir()
	if err != nil {
		return "", phrases.WrapWithHint(fmt.Errorf("find the journal: %w", err), "name it with --state FILE or GOLEM_STATE")
	}
	return filepath.Join(home, ".local/state", name), nil
}

// Facts returns the values of host.* in a scroll.
func (env *Env) Facts() map[string]any {
	all, keyFile := facts.Of(env.Host), env.JournalPath+state.KeySuffix
	if inTree, ok := strings.CutPrefix(keyFile, env.Host.Root+"/"); ok { // under --root, paths are those of the tree
		keyFile = "/" + inTree
	}
	all["key_file"] = keyFile
	return all
}

// SettingsPath returns the path of the host's golem.hcl.
func (env *Env) SettingsPath() string { return filepath.Join(env.Host.Root, "etc/golem/golem.hcl") }

// HostSettings reads the settings in the host's golem.hcl.
func (env *Env) HostSettings() (scrolls.HostSettings, error) {
	return scrolls.ReadHostSettings(env.SettingsPath(), env.Facts())
}

// HostPolicies reads the policy blocks in the host's golem.hcl.
func (env *Env) HostPolicies() (map[string]scrolls.Policy, error) {
	return scrolls.HostPolicy(env.SettingsPath(), env.Facts())
}

// JournalOptions returns the options for opening this host's journal.
func (env *Env) JournalOptions() state.Options {
	root := "/"
	if !env.Host.Booted {
		root = env.Host.Root
	}
	return state.Options{Machine: env.machineID(), Root: root, LockTimeout: env.Global.LockTimeout.Value, KnownKinds: KindNames(), Now: Now}
}

// machineID returns the id that the journal must belong to. An image gets a new id at its first boot, so a system that is not
// booted binds no journal to its id. A journal that is bound already, as on a disk in a rescue system, stays bound.
func (env *Env) machineID() string {
	if env.Host.IsAhead() && !env.isJournalBound() {
		return ""
	}
	return facts.MachineID(env.Host)
}

// isJournalBound is false for a journal that cannot be read. Its real opening then reports the error.
func (env *Env) isJournalBound() bool {
	r, err := env.OpenForeignReader()
	if err != nil {
		return false
	}
	machine, err := state.MachineRow.Text(r)
	return errors.Join(err, r.Close()) == nil && machine != ""
}

// KindNames returns the names of all glyph kinds.
func KindNames() []string {
	names := make([]string, 0, len(port.Kinds()))
	for _, k := range port.Kinds() {
		names = append(names, k.Name)
	}
	return names
}

// OpenReader opens the journal for reading. It takes no lock, and a missing journal reads as empty.
func (env *Env) OpenReader() (*state.Reader, error) {
	return state.Read(env.JournalPath, env.JournalOptions())
}

// OpenForeignReader is like OpenReader, but accepts a journal that belongs to another host or root.
func (env *Env) OpenForeignReader() (*state.Reader, error) {
	return state.Read(env.JournalPath, state.Options{KnownKinds: KindNames()})
}

// WithReader runs the callback with the journal open for reading.
func (env *Env) WithReader(do func(*state.Reader) error) error {
	r, err := env.OpenReader()
	if err != nil {
		return err
	}
	return errors.Join(do(r), r.Close())
}

// QueryJournal opens the journal for reading, and returns the result of read.
func QueryJournal[T any](env *Env, read func(*state.Reader) (T, error)) (value T, err error) {
	err = env.WithReader(func(r *state.Reader) error {
		value, err = read(r)
		return err
	})
	return value, err
}

// Snapshot returns the journal's current state, which is empty if there is no journal.
func (env *Env) Snapshot() (*state.Snapshot, error) {
	return QueryJournal(env, (*state.Reader).Snapshot)
}

// SnapshotWithoutGlyphs is a cheaper Snapshot. It omits the fields whose size grows with the scroll (Reader.Outline).
func (env *Env) SnapshotWithoutGlyphs() (*state.Snapshot, error) {
	return QueryJournal(env, (*state.Reader).Outline)
}

// ReadRow returns one value of the journal's meta table, or "" if it is not set.
func (env *Env) ReadRow(row state.Row) (string, error) {
	return QueryJournal(env, func(r *state.Reader) (string, error) { return row.Text(r) })
}

// OpenJournal locks the journal and opens it for writing, creating it if needed. It waits up to --lock-timeout.
func (env *Env) OpenJournal(ctx context.Context) (*state.Journal, error) {
	return env.OpenJournalWithin(ctx, env.Global.LockTimeout.Value)
}

// OpenJournalWithin is like OpenJournal, with an explicit lock timeout.
func (env *Env) OpenJournalWithin(ctx context.Context, wait time.Duration) (*state.Journal, error) {
	env.Host.Scratch = env.JournalPath + state.ScratchSuffix
	o := env.JournalOptions()
	o.LockTimeout, o.Interrupt = wait, ctx.Done()
	journal, err := state.Open(env.JournalPath, o)
	env.hasLockedJournal = env.hasLockedJournal || err == nil
	return journal, err
}

// NewRun describes this invocation (user, command, version, scroll) for the journal. scroll may be nil.
func (env *Env) NewRun(command string, scroll *scrolls.Scroll) state.Run {
	r := state.Run{
		Command: command, UID: os.Getuid(), SudoUser: host.LoginUser(), Version: env.Version,
		BootID: env.Host.BootID(), Machine: facts.MachineID(env.Host), PID: os.Getpid(), Started: Now(), Origin: env.Origin,
	}
	if scroll != nil {
		r.Source, r.Digest = scroll.Source, scroll.Digest
	}
	return r
}

// UserOf returns the name of the user who started a run.
func (env *Env) UserOf(r state.Run) string {
	switch name := cmp.Or(r.Origin.By, r.SudoUser); {
	case name != "":
		return name
	case r.UID == 0:
		return "root"
	case env.Host.Booted:
		return env.Host.UserName(r.UID)
	}
	return fmt.Sprint("uid ", r.UID) // under --root, the tree's user names are not this machine's
}

// CurrentPause returns the pause that golem pause has set on the host, or nil.
func (env *Env) CurrentPause() *plan.Pause { return status.ReadPause(env.JournalPath, env.Host, Now()) }
