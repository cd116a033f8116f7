package commands

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v3"

	"golem/apply"
	"golem/commands/internal/fleet"
	"golem/plan"
	"golem/reconcilers"
	"golem/reconcilers/checks"
	"golem/reconcilers/facts"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// clock tells the time that history goes by. A test moves it.
var clock = time.Now

// A session is a command that works with the host and the journal that its flags name.
type session struct {
	*app
	*cli.Command
	host    *host.Host
	journal string        // path
	report  *apply.Report // of the run that this command made; nil for none
	lineage string        // the name of that run's scroll, once it is known
	clone   fleet.Clone   // git's last answer about that scroll, for a saved plan
	watch   *watch        // nil: nobody remembers what is read
	key     secretKey
	piped   map[string][]byte // the variables that pipes brought, by their --var-file

	plansAgain bool // whether a second plan after the run may be remembered

	inventory *scrolls.Inventory     // nil until one is read
	identity  func() ([]byte, error) // reads --identity for several loads; nil: each load reads it
}

// open opens the host that --root names.
func (a *app) open(c *cli.Command) (*session, error) {
	if _, err := a.openHostless(c); err != nil {
		return nil, err
	}
	if err := checkWithoutOn(c); err != nil {
		return nil, err
	}
	s, err := openAt(c.String("root"), c.String("state"))
	if err != nil {
		return nil, err
	}
	s.app, s.Command, a.secrets = a, c, &s.host.Secrets
	s.host.Shows.All, s.host.Shows.Protected = a.verbose, c.Bool("show-sensitive")
	if a.instead == nil && hasOnlyRootsJournal(c, s.journal) {
		how := "run golem with sudo"
		if a.job != nil {
			how = "add --sudo"
		}
		if slices.Contains([]string{"status", "pause", "resume"}, c.Name) { // they would succeed, and mean nothing
			return nil, errors.Join(port.WithHint(c.Name+": you have no journal, but root has one in "+rootJournalDir, how), s.host.Close())
		}
		a.say("note: ", "you have no journal, but root has one in "+rootJournalDir+". To work with that, "+how)
	}
	if a.job != nil {
		if a.job.Outcome.Hostname = facts.Hostname(s.host); a.job.Terminal != nil {
			s.host.Terminal = a.stdin
		}
	}
	return s, nil
}

const rootJournalDir = "/var/lib/golem"

// needJournal are the commands whose answer misleads if it is of another journal than the user thinks.
var needJournal = []string{"status", "pause", "resume", "plan", "destroy", "rollback", "recover", "confirm", "history", "show", "state", "backups", "kept", "secret"}

// hasOnlyRootsJournal reports whether a user may have forgotten sudo.
func hasOnlyRootsJournal(c *cli.Command, own string) bool {
	name, _, _ := strings.Cut(strings.TrimPrefix(c.FullName(), "golem "), " ")
	if !slices.Contains(needJournal, name) || os.Geteuid() == 0 || c.String("root") != "" || c.String("state") != "" {
		return false
	}
	_, ownErr := os.Lstat(own)
	_, rootErr := os.Lstat(rootJournalDir)
	return ownErr != nil && rootErr == nil
}

// openHostless is open for a command that works on other hosts. Its session has neither a host nor a journal.
func (a *app) openHostless(c *cli.Command) (*session, error) {
	if a.brief, a.verbose = c.Bool("brief"), c.Bool("verbose"); a.brief && a.verbose {
		return nil, misuse(c, "--brief does not go with --verbose")
	}
	for _, flag := range []string{"json", "markdown", "html", "out"} {
		if isOn := c.Bool(flag) || c.String(flag) != ""; isOn && c.Bool("show-sensitive") {
			return nil, misuse(c, "--show-sensitive does not go with --%s: that output is made to be passed on", flag)
		}
	}
	for _, flag := range []string{"root", "name", "inventory"} { // else it would be this host, or the scroll that happens to be here
		if c.IsSet(flag) && c.String(flag) == "" {
			return nil, misuse(c, "--%s is empty; perhaps a variable in it is not set", flag)
		}
	}
	a.secrets = &scrolls.Secrets{}
	return &session{app: a, Command: c}, checkUpgradeFlags(c)
}

// openAt is open without a command.
func openAt(root, journal string) (*session, error) {
	if runtime.GOOS != "linux" {
		return nil, port.WithHint("this command needs a Linux host, and this machine is none", "name one with --on HOST")
	}
	if root != "" {
		var err error
		if root, err = filepath.Abs(root); err != nil {
			return nil, fmt.Errorf("find root: %w", err)
		}
	}
	host, err := host.OpenHost(root)
	if err != nil {
		return nil, err
	}
	s := &session{host: host, Command: &cli.Command{}}
	if s.journal, err = journalPath(journal, root); err != nil {
		return nil, err
	}
	host.Running = s.journal + state.RunningSuffix
	if rel, err := filepath.Rel(host.Root, s.journal); err == nil && rel != ".." && !strings.HasPrefix(rel, "../") {
		for _, suffix := range state.Suffixes(s.journal) {
			host.OwnFiles = append(host.OwnFiles, "/"+rel+suffix) // which no glyph may declare
		}
	}
	return s, nil
}

// journalPath returns where the journal lies: where --state says, or else in the usual place.
func journalPath(given, root string) (string, error) {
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
		return "", port.WrapWithHint(fmt.Errorf("find the journal: %w", err), "name it with --state FILE or GOLEM_STATE")
	}
	return filepath.Join(home, ".local/state", name), nil
}

// options are those that the journal is opened with.
func (s *session) options() state.Options {
	root := "/"
	if !s.host.Booted {
		root = s.host.Root
	}
	return state.Options{Machine: facts.MachineID(s.host), Root: root, LockTimeout: s.Duration("lock-timeout"), KnownKinds: kindNames(), Now: clock}
}

func kindNames() []string {
	names := make([]string, 0, len(reconcilers.All))
	for _, k := range reconcilers.All {
		names = append(names, k.Name)
	}
	return names
}

func (s *session) read() (*state.Reader, error) { return state.Read(s.journal, s.options()) }

// readForeign is read, but the journal may belong to another host or root.
func (s *session) readForeign() (*state.Reader, error) {
	return state.Read(s.journal, state.Options{KnownKinds: kindNames()})
}

// reading opens the journal for reading while do runs.
func (s *session) reading(do func(*state.Reader) error) error {
	r, err := s.read()
	if err != nil {
		return err
	}
	return errors.Join(do(r), r.Close())
}

// snapshot returns what the journal holds now; an empty one if there is none.
func (s *session) snapshot() (snap *state.Snapshot, err error) {
	err = s.reading(func(r *state.Reader) error {
		snap, err = r.Snapshot()
		return err
	})
	return snap, err
}

// outline is snapshot without the glyphs.
func (s *session) outline() (snap *state.Snapshot, err error) {
	err = s.reading(func(r *state.Reader) error {
		snap, err = r.Outline()
		return err
	})
	return snap, err
}

// openJournal opens the journal for a run. It waits for another run to end as long as --lock-timeout says.
func (s *session) openJournal(ctx context.Context) (*state.Journal, error) {
	return s.openJournalWithin(ctx, s.Duration("lock-timeout"))
}

func (s *session) openJournalWithin(ctx context.Context, wait time.Duration) (*state.Journal, error) {
	s.host.Scratch = s.journal + state.ScratchSuffix
	o := s.options()
	o.LockTimeout, o.Interrupt = wait, ctx.Done()
	return state.Open(s.journal, o)
}

// openJournalChecked opens the journal for writing if check has nothing against it. So a mistake neither makes a
// journal nor takes its lock.
func (s *session) openJournalChecked(ctx context.Context, check func(*state.Snapshot) error) (*state.Journal, error) {
	snap, err := s.snapshot()
	if err == nil {
		err = check(snap)
	}
	if err != nil {
		return nil, err
	}
	return s.openJournal(ctx)
}

// load reads the scroll that the command names, or the one in the current directory, without a look at the host.
func (s *session) load(ctx context.Context) (*scrolls.Scroll, error) { return s.loadWith(ctx, nil) }

// loadToPlan is load with the data that the scroll reads from the host.
func (s *session) loadToPlan(ctx context.Context) (*scrolls.Scroll, error) {
	scroll, err := s.loadWith(ctx, s.dataReader(ctx))
	return scroll, cmp.Or(err, s.key.err) // that stops the whole run, not only the leaves with secrets
}

func (s *session) loadWith(ctx context.Context, read func(*scrolls.Glyph) (map[string]string, error)) (*scrolls.Scroll, error) {
	if s.job != nil {
		return s.job.Scroll()
	}
	path, o, err := s.localScroll(ctx)
	if err != nil {
		return nil, err
	}
	o.Read = read
	return scrolls.Load(path, o)
}

// scrollArgs returns the words of the command line that name a scroll.
func (s *session) scrollArgs() []string {
	switch {
	case s.Name != "output":
		return s.Args().Slice()
	case s.IsSet("scroll"):
		return []string{s.String("scroll")}
	}
	return nil
}

// scrollPath returns the path of the scroll that the command names.
func (s *session) scrollPath() (string, error) {
	args := s.scrollArgs()
	path := cmp.Or(args...)
	if len(args) > 1 {
		return "", misuse(s.Command, "it takes one scroll, not %d", len(args))
	}
	if path == "" && len(args) > 0 {
		return "", misuse(s.Command, "the path of the scroll is empty; perhaps a variable in it is not set")
	}
	path = cmp.Or(path, ".")
	if plan.IsSaved(path) {
		shown := plan.Printable(path)
		return "", port.WithHint(
			fmt.Sprintf("read scroll %s: it is a saved plan", shown), fmt.Sprintf("golem show %s shows it, golem apply %s does it", shown, shown),
		)
	}
	return path, nil
}

// hostlessOptions are the options of a load that are the same for every host.
func (s *session) hostlessOptions(ctx context.Context) scrolls.Options {
	return scrolls.Options{
		Kinds: reconcilers.Kinds(), Checks: checks.Kinds, Data: facts.DataKinds, Environ: os.Environ(), Name: s.String("name"),
		Vars: s.StringSlice("var"), VarFiles: s.StringSlice("var-file"), Piped: s.readPiped,
		Identity: s.String("identity"), ReadIdentity: s.identity, LeftOut: s.choice().LeavesOut, Interrupt: ctx.Done(),
		Validating: s.Name == "validate" || s.Name == "lsp",
	}
}

// loadOptions are those that a scroll is loaded with for this host.
func (s *session) loadOptions(ctx context.Context) scrolls.Options {
	o := s.hostlessOptions(ctx)
	o.Facts, o.HostPolicy = facts.Of(s.host), s.hostPolicy()
	if !o.Validating {
		o.DefaultName = func(source string) string { return fleet.NameInOtherClone(ctx, source, s.appliedClones) }
	}
	if s.watch != nil {
		o.Note = s.watch.note
	}
	return o
}

// hostPolicy returns the path of the host's own policy.
func (s *session) hostPolicy() string { return filepath.Join(s.host.Root, "etc/golem/golem.hcl") }

// checkName refuses a scroll without a written name if another directory's scroll has the name already.
func checkName(scroll *scrolls.Scroll, snap *state.Snapshot) error {
	if scroll == nil || !scroll.Defaulted {
		return nil
	}
	if l := snap.Lineages[scroll.Name]; l != nil && l.Dir != "" && l.Dir != scroll.Dir {
		return port.WithHint(
			fmt.Sprintf("the name %q was defaulted when it was first applied from %s, and this scroll lies in %s", scroll.Name, l.Dir, scroll.Dir),
			fmt.Sprintf("write name = %q in the scroll if it is the same one, or another name if it is not", scroll.Name),
		)
	}
	return nil
}

// run tells the journal who runs golem, and what for.
func (s *session) run(command string, scroll *scrolls.Scroll) state.Run {
	r := state.Run{
		Command: command, UID: os.Getuid(), SudoUser: host.LoginUser(), Version: version,
		BootID: s.host.BootID(), Machine: facts.MachineID(s.host), PID: os.Getpid(), Started: clock(),
	}
	if scroll != nil {
		r.Source, r.Digest = scroll.Source, scroll.Digest
	}
	if s.app != nil && s.job != nil {
		r.Origin = s.job.Origin
	}
	return r
}
