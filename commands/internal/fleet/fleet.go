package fleet

import (
	"context"
	"crypto/rand"
	"errors"
	"os"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"golem/plan"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// A Fleet is one command on several hosts. Its methods return the exit code, or an error that concerns no single host.
type Fleet struct {
	Hosts   []*Host
	Command Command
	Screen  Screen
	// Load returns a host's scroll. It is nil, or returns nil, if the command needs none.
	Load func(context.Context, *Host, Remote) (*scrolls.Scroll, error)

	Version     string   // golem's
	Naming      string   // the flags that named the hosts, for a command line that golem suggests
	Reach       []string // those of them beside --on
	State, Root string   // as the flags give them; paths on the hosts
	Parallel    int      // the most connections at once
	Batch       Batch
	MaxFailures int // after more failed hosts, the rest is skipped; negative: no limit
	RollbackAll bool
	// RebootTimeout is how long a host may be away for a reboot.
	RebootTimeout time.Duration
	SaveTo        string    // plan --out
	Saved         *PlanFile // the command's argument; nil if that is no saved plan

	parts    []*part
	programs programs
	board    *board
	origin   state.Origin
	sudo     sudoPassword
	trial    sudoTrial
	halted   atomic.Bool // a host could not be brought back, so no other is begun

	mu      sync.Mutex
	sources scrolls.Scroll           // has only the Files of all hosts' scrolls, for snippets
	clones  map[string]func() Clone  // by directory, and by directory and applied commit
	hashes  map[string]func() string // of the files that saved plans are made of, by path
}

// A Command is a command line for the far end.
type Command struct {
	Words []string // like state, list
	Where []string // the flags that say which journal and root, and how long to wait for the lock
	Flags []string // the others, as --NAME=VALUE
	Args  []string

	Name        string // --name
	Format      Format
	Quiet       bool
	Unattended  bool          // --auto-approve
	Confirm     time.Duration // --confirm-within
	NewestRun   bool          // it is a rollback without --to
	Undoes      bool          // it is a destroy or a rollback, or the plan of one
	Upgrades    bool          // it is about upgrades, and no scroll
	Reboots     bool          // --reboot
	NamesScroll bool          // the command line names the scroll, and not the inventory
	ReadOnly    bool
	ReadsInput  bool // it reads standard input
}

// A Format is the form of a command's output.
type Format int

// The formats.
const (
	Text Format = iota
	JSON
	Markdown
	HTML
	Prometheus
)

func (c Command) line() []scrolls.ExactText {
	line := slices.Concat(c.Words, c.Where, c.Flags)
	if c.Name != "" {
		line = append(line, "--name="+c.Name)
	}
	if len(c.Args) > 0 {
		line = slices.Concat(line, []string{"--"}, c.Args)
	}
	return exact(line)
}

// other returns another command on the same journal, in the same format.
func (c Command) other(word string, flags ...string) Command {
	if c.Format == JSON {
		flags = append(flags, "--json")
	}
	return Command{Words: []string{word}, Where: c.Where, Flags: flags, Format: c.Format}
}

// A Screen is where the user sits.
type Screen struct {
	Stdin, Out, Err *os.File
	Printer         func() *plan.Printer // for Out
	Color           bool
	Columns         int               // 0: Out is no terminal
	Say             func(text string) // to Err
	Print           func(error)       // to Err, with its hint
	Ask             func(ctx context.Context, question string) (bool, error)
	Secrets         *scrolls.Secrets // that Say and Print hide
}

// A part is one host's part in the command.
type part struct {
	*Host
	conn    *conn // nil between logins
	command Command
	scroll  *parcel // nil: the command needs none
	origin  state.Origin
	clone   Clone
	saving  *saving // nil without --out
	class   *class

	first  *Outcome // of the command, or of the held run
	second *Outcome // of the run that applied the held plan
	undo   *Outcome // of the run that rolled that back
	err    error    // why there is no outcome
	after  []error  // what went wrong after the run: its confirmation, its rollback, or its command of after

	reboot *rebooted // nil: the host was not told to reboot

	begun     bool // the host was told to apply
	spared    bool // a rollback is not about it
	confirmed bool
	drained   atomic.Bool // before has run, and after has not
}

// begin prepares the command. end closes all connections.
func (f *Fleet) begin() (end func()) {
	f.programs.version = f.Version
	if runtime.GOOS == "linux" {
		go func() { _, _ = f.programs.forArch(runtime.GOARCH)() }() // while ssh logs in; a host that needs it gets the error
	}
	f.origin = newOrigin()
	for _, h := range f.Hosts {
		f.parts = append(f.parts, &part{Host: h, command: f.Command, origin: f.origin})
	}
	arrange(f.parts, f.Command.Undoes)
	f.board = newBoard(f)
	return func() {
		f.board.stop()
		var closing sync.WaitGroup
		for _, p := range f.parts {
			closing.Go(p.hangUp)
		}
		closing.Wait()
	}
}

// each works on hosts in their order, as many at once as Parallel allows. It begins none after ctx has ended, nor one
// that may refuses. If there are more hosts than may be connected, each one's connection ends with its turn.
func (f *Fleet) each(ctx context.Context, parts []*part, may func(*part) bool, do func(*part)) {
	var working sync.WaitGroup
	room := make(chan struct{}, f.Parallel)
	for _, p := range parts {
		room <- struct{}{}
		if ctx.Err() != nil || may != nil && !may(p) {
			<-room
			continue
		}
		endLogin := f.trial.expect(p.Host) // goroutines start in any order
		working.Go(func() {
			defer func() { <-room }()
			defer endLogin()
			do(p)
			if len(f.parts) > f.Parallel {
				p.hangUp()
			}
			f.board.end(p)
		})
	}
	working.Wait()
}

// logs reports whether progress is written line by line.
func (f *Fleet) logs() bool { return !f.board.shown() && !f.Command.Quiet && f.Command.Format == Text }

func (f *Fleet) those(fits func(*part) bool) []*part {
	return slices.DeleteFunc(slices.Clone(f.parts), func(p *part) bool { return !fits(p) })
}

// connect logs in, unless the host is connected.
func (f *Fleet) connect(ctx context.Context, p *part) (err error) {
	if p.conn != nil && p.conn.alive() {
		return nil
	}
	p.hangUp()
	p.conn, err = f.login(ctx, p.Host, false)
	return err
}

// retryAfter are the pauses between the logins to a host that was connected just now: sshd or the network may be restarting.
var retryAfter = []time.Duration{time.Second, 2 * time.Second, 4 * time.Second, 8 * time.Second}

// reconnect makes a new login, and tries that for a time at most.
func (f *Fleet) reconnect(ctx context.Context, p *part, within time.Duration) (err error) {
	p.hangUp()
	deadline := time.Now().Add(within)
	for try := 0; ; try++ {
		p.conn, err = f.login(ctx, p.Host, true)
		// A refused key stays refused, and more tries would get the user banned.
		if !errors.As(err, new(unreachedError)) || strings.Contains(err.Error(), "Permission denied") ||
			try == len(retryAfter) || time.Until(deadline) < retryAfter[try] {
			return err
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(retryAfter[try]):
		}
	}
}

func (p *part) hangUp() {
	if p.conn == nil {
		return
	}
	if p.conn.alive() {
		_ = p.conn.send(frameBye, nil) // else the host keeps the outcome for an hour
	}
	p.conn.close()
	p.conn = nil
}

// ask sends a request that is no order.
func (f *Fleet) ask(ctx context.Context, p *part, r request) (*answer, error) {
	if err := f.connect(ctx, p); err != nil {
		return nil, err
	}
	r.Args = p.command.line()
	a, err := p.conn.call(ctx, r, nil)
	if err == nil && a.Failed != nil {
		err = &refusedError{a.Failed}
	}
	return a, err
}

// A refusedError is an outcome in place of an answer.
type refusedError struct{ *Outcome }

func (e *refusedError) Error() string {
	texts := make([]string, len(e.Faults))
	for i, fault := range e.Faults {
		texts[i] = fault.Text
	}
	return strings.Join(texts, "; ")
}

// order runs a command on a host. If the connection is lost while one with a Ticket runs, it fetches the outcome.
func (f *Fleet) order(ctx context.Context, p *part, c Command, o Order, activity string) (*Outcome, error) {
	if err := f.connect(ctx, p); err != nil {
		return nil, err
	}
	o.Origin, o.Live = p.origin, f.board.shown()
	o.Clone, o.Assigned = p.clone, p.Member != nil && len(p.Member.Scrolls) > 0 && !c.NamesScroll
	o.CanAsk, o.Watched = isTerminal(f.Screen.Stdin), isTerminal(f.Screen.Stdin) || isTerminal(f.Screen.Out)
	o.Color, o.Columns = f.Screen.Color, f.Screen.Columns
	o.Log = !o.Live && !c.Quiet && c.Format == Text
	if o.Saved != "" && !p.conn.hasPlan {
		f.board.set(p.Host, "sending the plan")
		if err := p.conn.sendBytes(ctx, planName, f.Saved.of(p.Name).bytes()); err != nil {
			return nil, err
		}
		p.conn.hasPlan = true
	}
	r := request{Args: c.line(), Order: &o}
	if p.scroll != nil && !p.conn.hasScroll {
		var err error
		if r.Scroll, err = f.sendFiles(ctx, p); err != nil {
			return nil, err
		}
		p.conn.hasScroll = true
	}
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}
	f.board.set(p.Host, activity)
	p.begun = p.begun || o.Ticket != ""
	wanted := make(chan struct{}, inputWindow)
	defer close(wanted)
	if o.Piped {
		go p.conn.sendInput(f.Screen.Stdin, wanted)
	}
	a, err := p.conn.call(ctx, r, func(got frame) bool { return f.relay(p, o, got, wanted) })
	if _, lost := errors.AsType[*lostError](err); lost && o.Ticket != "" {
		return f.fetch(ctx, p, o.Ticket, err)
	}
	if err == nil && a.Outcome == nil {
		err = errNonsense
	}
	if err != nil {
		return nil, err
	}
	return a.Outcome, nil
}

// relay shows a frame that comes while a command runs, and reports whether the order asked for such frames.
// wanted gets the host's wishes for input.
func (f *Fleet) relay(p *part, o Order, got frame, wanted chan<- struct{}) bool {
	switch {
	case got.kind == frameWant && o.Piped:
		select {
		case wanted <- struct{}{}:
		default: // the input has ended
		}
	case got.kind == frameSaved && o.Save:
		if err := p.saving.write(got.body); err != nil {
			p.conn.abort(err)
		}
	case got.kind == frameActivity:
		f.board.set(p.Host, string(got.body))
	case got.kind == frameLog:
		f.board.log(p.Name + ": " + plan.Printable(string(got.body)))
	case got.kind == frameOutput && (o.Stream || o.Terminal != nil):
		if _, err := f.Screen.Out.Write(got.body); err != nil && o.Ticket == "" {
			p.conn.abort(err) // nobody reads it, and nothing else comes of the command
		}
	default:
		return false
	}
	return true
}

func newTicket() string { return rand.Text() }

// fetchWithin is how long golem tries to reach a host again that it lost in the middle of a run.
const fetchWithin = time.Minute

// fetch returns the outcome of an order whose connection was lost. Its errors do not wrap their causes: after Ctrl-C, a host whose
// run goes on would count as skipped.
func (f *Fleet) fetch(ctx context.Context, p *part, ticket string, lost error) (*Outcome, error) {
	goesOn := "the run ends by itself; golem --on " + p.Name + " history shows how"
	if err := f.reconnect(ctx, p, fetchWithin); err != nil {
		return nil, port.WithHint(lost.Error()+"; a new login failed, too: "+err.Error(), goesOn)
	}
	f.board.set(p.Host, "waiting for the run, over a new connection")
	a, err := p.conn.call(ctx, request{Fetch: ticket}, nil)
	switch {
	case err != nil:
		return nil, port.WithHint(err.Error(), goesOn)
	case a.Outcome != nil:
		return a.Outcome, nil
	case ctx.Err() != nil:
		return nil, port.WithHint(lost.Error(), goesOn)
	}
	return nil, port.WithHint("golem died there before the run ended", "the next apply recovers it; so does golem --on "+p.Name+" recover")
}
