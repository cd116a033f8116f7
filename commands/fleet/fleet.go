package fleet

import (
	"context"
	"os"
	"slices"
	"sync"
	"time"

	"golem/apply"
	"golem/apply/revisions"
	"golem/commands/fleet/hostlist"
	"golem/commands/fleet/notes"
	"golem/commands/fleet/rollout"
	"golem/plan"
	"golem/scrolls"
	"golem/state"
)

// A Fleet runs one CLI command on several hosts. Methods like Plan and Apply print each host's failures and return an
// exit code. They return an error when the command fails as a whole.
type Fleet struct {
	Hosts   []*Host
	Command Command
	Screen  Screen
	// LoadScroll loads a host's scroll. If the CLI command needs no scroll, LoadScroll is nil or returns nil.
	LoadScroll func(context.Context, *Host, RemoteSource) (*scrolls.Scroll, error)
	// OpenList and FindLeavers are nil unless the command plans or applies the inventory's scrolls; see host_list.go.
	OpenList    func(context.Context, *Host) *hostlist.List
	FindLeavers func(context.Context, *Host, RemoteSource, []hostlist.Held) ([]string, error)

	Inventory       *scrolls.Inventory // nil if there is none
	Dir             string             // directory in which git compares commits: the inventory's, or "."
	Version         string             // golem's version
	HostFlags       string             // the flags that selected the hosts, for use in suggested commands
	ConnectionFlags []string           // HostFlags without --on
	StatePath, Root string             // --state and --root, which are paths on the hosts
	Parallel        int                // maximum number of simultaneous connections
	Batch           rollout.BatchSize
	MaxFailures     int // remaining hosts are skipped once more than this many fail; negative means no limit
	RollbackAll     bool
	DrainLast       bool // --drain-last
	// LoadOffline tells the name of the inventory's scroll for a host. Only plans and runs have it.
	LoadOffline OfflineLoader
	// RebootTimeout is how long a host may be unreachable during a reboot.
	RebootTimeout time.Duration
	SaveTo        string     // the path given to plan --out
	SavedPlan     *PlanFile  // the plan file given on the command line, or nil
	Call          notes.Call // for a rollback: where the user runs it
	Notes         []string   // sentences to print below the plans

	hosts    []*hostRun
	targets  []*target // of all hosts
	order    *rollout.Order[*hostRun]
	drainer  *rollout.Drainer[*hostRun]
	dialer   *dialer
	release  releaseChooser
	progress *progressView
	origin   state.Origin
	notes    []string // remarks about all hosts, printed below their plans

	migrations *fleetMigrations // set after the planning phase
	newScrolls []string         // the same; see DrainRequest.NewScrolls
	pins       commitPins

	downloadDir string // set by preparePlanDownloads

	mu         sync.Mutex     // guards sources
	sources    scrolls.Scroll // holds only the Files of all hosts' scrolls, for source snippets in errors
	clones     sync.Map       // cached git results, by directory or by directory and applied commit
	ancestry   sync.Map       // cached results of isAncestor
	fileHashes sync.Map       // cached hashes of the source files of saved plans, by path
}

// A Command is a command line for the remote golem.
type Command struct {
	Words        []string // the command and any subcommand, like "state", "list"
	JournalFlags []string // the flags that select the journal, the root and the lock timeout
	Flags        []string // all other flags, as --NAME=VALUE
	Args         []string
	// Inputs has the user's --var-file flags and arguments, for a suggested command. HasVars is true if there is a --var.
	Inputs  []string
	HasVars bool

	Name            string // --name
	Format          Format
	Quiet           bool
	Unattended      bool                // --auto-approve
	ConfirmWithin   time.Duration       // --confirm-within
	GuardsLogin     bool                // an apply or its plan, without --confirm-within
	UndoesNewestRun bool                // a rollback without --to
	Selection       revisions.Selection // the release that such a rollback undoes
	IsUndo          bool                // a destroy or a rollback, or the plan of one
	IsUpgrade       bool                // the command acts on upgrades rather than a scroll
	Reboots         bool                // --reboot
	NamesScroll     bool                // the scroll comes from the command line, not from the inventory
	ReadOnly        bool
	ReadsInput      bool // the command reads standard input
}

// A Format is the form of a command's output.
type Format int

// The output formats.
const (
	Text Format = iota
	JSON
	Markdown
	HTML
	Prometheus
)

func (c Command) argv() []scrolls.ExactText {
	line := slices.Concat(c.Words, c.JournalFlags, c.Flags)
	if c.Name != "" {
		line = append(line, "--name="+c.Name)
	}
	if len(c.Args) > 0 {
		line = slices.Concat(line, []string{"--"}, c.Args)
	}
	return toExactTexts(line)
}

// question asks for the approval of the plans of some hosts, like "3 hosts" or "web1".
func (c Command) question(hosts string) string {
	if c.direction() == rollout.Destroy {
		return "Destroy all of this on " + hosts + "?"
	}
	return "Apply these changes to " + hosts + "?"
}

func (c Command) direction() rollout.Direction {
	switch {
	case !c.IsUndo:
		return rollout.Forward
	case c.Words[0] == "rollback":
		return rollout.Rollback
	}
	return rollout.Destroy
}

// withOtherCommand returns a different command with the same journal flags and output format as c.
func (c Command) withOtherCommand(word string, flags ...string) Command {
	if c.Format == JSON {
		flags = append(flags, "--json")
	}
	return Command{Words: []string{word}, JournalFlags: c.JournalFlags, Flags: flags, Format: c.Format}
}

// A Screen holds the user's terminal streams, and the functions that write to them.
type Screen struct {
	Stdin, Out, Err *os.File
	Printer         func() *plan.Printer // returns a printer for Out
	Color           bool
	Columns         int               // 0 if Out is not a terminal
	PrintMessage    func(text string) // writes a message to Err
	PrintError      func(error)       // writes an error and its hint to Err
	Ask             func(ctx context.Context, question string) (bool, error)
	Secrets         *scrolls.Secrets // values to redact in messages and errors
}

// A target holds the progress and the results of a CLI command for one scroll on one host.
type target struct {
	*hostRun
	scrollPath   string     // set if the scroll is one of Host.Scrolls
	saved        *savedHost // set if the command names a plan file
	earlier      []string   // the scrolls that change the host first, until those have run
	command      Command
	scroll       *packedScroll // nil if the command needs no scroll
	scrollName   string        // set when the scroll is loaded
	origin       state.Origin
	clone        Clone
	blocked      apply.Blocks    // leaves to skip because --no-repeat excludes them on another host
	planDownload *planDownload   // nil without --out
	policy       *scrolls.Policy // of the outermost scroll; nil if none was loaded

	firstOutcome    *Outcome // result of the remote command; for an apply, result of the planning phase
	applyOutcome    *Outcome // result of applying the approved plan
	rollbackOutcome *Outcome // result of --rollback-all
	err             error    // why the host returned no Outcome, like a failed login
	postRunErrors   []error  // errors from confirming, rebooting, rolling back or undraining

	hasOnlyFailedUndo bool // the run succeeded here, but --rollback-all could not undo it

	reboot             *rebootStatus   // nil unless a reboot was requested
	declaredMigrations []HostMigration // set when the scroll is loaded, if it has earlier ones

	// queryPastRuns sets these fields.
	past            *revisions.PastRuns
	missedRollbacks []notes.MissedRollback
	checkouts       []checkout

	undoneCommits []string // phrases on the checkouts that have a commit which another host has rolled back

	isUndone     bool // --rollback-all has undone the changes, or the host undoes them itself
	hasStarted   bool // a command that may change the host was sent
	isUnaffected bool // the release that is rolled back did not change this scroll
	isLeaving    bool // the scroll has left the host's list, so the run applies an empty one
	isConfirmed  bool
	isReplanned  bool // firstOutcome is from after the approval
}

// setUp creates the targets and starts the progress view. The returned function stops it and disconnects all hosts.
func (f *Fleet) setUp() (end func()) {
	f.origin, f.hosts = NewOrigin(), nil
	for _, h := range f.Hosts {
		f.hosts = append(f.hosts, f.newHostRun(h))
	}
	f.listTargets()
	f.order = rollout.NewOrder(f.hosts, (*hostRun).member, f.Command.direction())
	f.drainer = rollout.NewDrainer(hookRunner{f}, f.hosts, f.drainGroups(), f.Batch)
	f.progress = newProgressView(f)
	f.dialer, f.release = newDialer(f), releaseChooser{fleet: f}
	return func() {
		f.progress.stop()
		var closing sync.WaitGroup
		for _, h := range f.hosts {
			closing.Go(h.disconnect)
		}
		closing.Wait()
	}
}

// forEachHost calls do(h) for each host in order, at most f.Parallel at a time. It skips the hosts that mayStart rejects,
// and stops starting calls once ctx is cancelled. If the fleet has more than f.Parallel hosts, each host is disconnected
// when its call returns.
func (f *Fleet) forEachHost(ctx context.Context, hosts []*hostRun, mayStart func(*hostRun) bool, do func(*hostRun)) {
	var working sync.WaitGroup
	slots := make(chan struct{}, f.Parallel)
	for _, h := range hosts {
		slots <- struct{}{}
		if ctx.Err() != nil || (mayStart != nil && !mayStart(h)) {
			<-slots
			continue
		}
		endLogin := f.dialer.sudoTrial.registerLogin(h.Host) // register before the goroutine starts, so later hosts can wait
		working.Go(func() {
			defer func() { <-slots }()
			defer endLogin()
			do(h)
			if len(f.hosts) > f.Parallel {
				h.disconnect()
			}
			f.progress.setFinished(h)
		})
	}
	working.Wait()
}

// forEachParallel is like forEachHost, for the targets that isWanted accepts. isWanted may be nil. The targets of one host
// take turns.
func (f *Fleet) forEachParallel(ctx context.Context, targets []*target, isWanted func(*target) bool, do func(*target)) {
	if isWanted != nil {
		targets = filter(targets, isWanted)
	}
	byHost := map[*hostRun][]*target{}
	for _, t := range targets {
		byHost[t.hostRun] = append(byHost[t.hostRun], t)
	}
	f.forEachHost(ctx, hostsOf(targets), nil, func(h *hostRun) {
		for _, t := range byHost[h] {
			do(t)
		}
	})
}

func (f *Fleet) filterTargets(keep func(*target) bool) []*target { return filter(f.targets, keep) }

func filter[T any](all []T, keep func(T) bool) []T {
	return slices.DeleteFunc(slices.Clone(all), func(one T) bool { return !keep(one) })
}

// hasStarted reports whether any host was sent a command that may change it.
func (f *Fleet) hasStarted() bool {
	return slices.ContainsFunc(f.targets, func(t *target) bool { return t.hasStarted })
}
