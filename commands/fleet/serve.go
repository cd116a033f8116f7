package fleet

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"sync"
	"sync/atomic"
	"time"

	"golem/commands/fleet/hostlist"
	"golem/commands/fleet/notes"
	"golem/commands/status"
	"golem/scrolls"
	"golem/state"
)

// A CommandRunner gives the remote side access to golem's ordinary commands.
type CommandRunner interface {
	// Look opens the root and the journal selected by the flags in args, and runs the callback instead of the CLI
	// command. It returns nil on success, or an Outcome that describes the failure.
	Look(ctx context.Context, args []string, do func(LocalHost) error) *Outcome
	// Run runs a command line, and fills in the job's Outcome.
	Run(ctx context.Context, args []string, job *Job)
}

// A LocalHost gives the remote golem access to the host that it runs on.
type LocalHost struct {
	Facts       func() map[string]any
	PolicyPath  string // the path of golem.hcl
	ReadData    func(*scrolls.Glyph) (map[string]string, error)
	JournalPath string
	Journal     func(do func(*state.Reader) error) error
}

// A server is the remote side of a connection.
type server struct {
	golem        CommandRunner
	store        *uploadDir
	out          *outbox
	interrupt    context.CancelFunc
	disconnected chan struct{} // closed when the connection ends or times out
	terminal     atomic.Pointer[terminal]
	input        chan []byte // the chunks of standard input
	scroll       json.RawMessage
}

// Serve handles requests until the connection ends. dir is the directory of the uploaded binary.
func Serve(ctx context.Context, in io.Reader, out io.Writer, version, dir string, golem CommandRunner) error {
	if _, err := fmt.Fprintf(out, "\n%sready %s\n", lineMarker, version); err != nil {
		return err
	}
	s := &server{golem: golem, store: openStore(dir), disconnected: make(chan struct{}), input: make(chan []byte, inputWindow)}
	s.out = newOutbox(out, s.disconnected)
	defer s.store.close()
	work, interrupt := context.WithCancel(ctx)
	defer interrupt()
	s.interrupt = interrupt
	frames := make(chan frame)
	go s.readFrames(in, frames)
	for {
		select {
		case <-s.disconnected:
			return nil
		case <-ctx.Done():
			s.out.flush()
			return ctx.Err()
		case f := <-frames:
			if err := s.handleFrame(work, f); err != nil {
				return err
			}
		}
	}
}

// readFrames reads the local golem's frames until the connection closes or is idle for too long. It handles pings,
// interrupts, input and resizes itself, and passes all other frames to the channel in order.
func (s *server) readFrames(in io.Reader, frames chan<- frame) {
	hangUp := sync.OnceFunc(func() { close(s.disconnected) })
	defer hangUp()
	silence := time.AfterFunc(4*idleTimeout, hangUp)
	r := bufio.NewReaderSize(readerFunc(func(p []byte) (int, error) {
		silence.Reset(4 * idleTimeout)
		defer silence.Stop()
		return in.Read(p)
	}), chunkSize)
	for {
		f, err := readFrame(r)
		if err != nil {
			return
		}
		switch f.kind {
		case framePing:
		case frameInterrupt:
			s.interrupt()
		case frameInput:
			s.input <- f.body // never blocks: the buffer has room for all requested chunks
		case frameKeystrokes, frameResize:
			if t := s.terminal.Load(); t != nil && t.handleFrame(f) {
				s.interrupt()
			}
		default:
			frames <- f
		}
	}
}

type readerFunc func([]byte) (int, error)

func (r readerFunc) Read(p []byte) (int, error) { return r(p) }

func (s *server) handleFrame(ctx context.Context, f frame) error {
	switch f.kind {
	case frameFileStart:
		s.store.beginFile(string(f.body))
	case frameFileData:
		s.store.writeFile(f.body)
	case frameBye:
		s.store.removeOutcomes()
	case frameRequest:
		var r request
		if err := json.Unmarshal(f.body, &r); err != nil {
			return fmt.Errorf("read a request: %w", err)
		}
		body, err := json.Marshal(s.handleRequest(ctx, r))
		if err != nil {
			return fmt.Errorf("encode an answer: %w", err)
		}
		s.out.enqueue(frame{frameResponse, body})
	}
	return nil
}

func (s *server) handleRequest(ctx context.Context, r request) (a response) {
	args := convertEach(r.Args, func(arg scrolls.ExactText) string { return string(arg) })
	var err error
	switch {
	case r.Order != nil:
		if r.Scroll != nil {
			s.scroll = r.Scroll
		}
		a.Outcome = s.runJob(ctx, args, *r.Order)
	case r.QueryOutcome != "":
		a.Outcome = s.store.awaitOutcome(ctx, r.QueryOutcome, s.disconnected)
	case r.Disk != nil && r.Disk.Op != scrolls.DiskContent: // that query needs the journal's path
		a.Disk, err = r.Disk.Answer()
	default:
		a.Failed = s.golem.Look(ctx, args, func(here LocalHost) (failed error) {
			err, failed = handleQuery(here, r, &a)
			return failed
		})
	}
	if err != nil {
		a.Error = err.Error()
	}
	return a
}

// handleQuery fills in the response to a query about the host or its journal. The scroll loader may recover from
// readErr, for example by using a default. The second error fails the whole request.
func handleQuery(here LocalHost, r request, a *response) (readErr, failed error) {
	switch {
	case r.Facts:
		a.Facts, a.Policy = here.Facts(), scrolls.ExactText(here.PolicyPath)
		a.Disk, readErr = scrolls.DiskQuery{Op: scrolls.DiskPolicy, Path: a.Policy}.Answer()
	case r.Disk != nil:
		r.Disk.Journal = here.JournalPath
		a.Disk, readErr = r.Disk.Answer()
	case r.Data != nil:
		var g *scrolls.Glyph
		if g, failed = scrolls.UnmarshalStored(r.Data.Stored); failed == nil {
			g.Label = r.Data.Label
			a.Values, readErr = here.ReadData(g)
		}
	case r.QueryRuns != nil:
		failed = here.Journal(func(journal *state.Reader) (err error) {
			a.Now, a.MissedRollbacks = time.Now(), notes.BesideJournal(here.JournalPath).MissedRollbacks()
			if a.Runs, err = r.Selection.ReadPastRuns(journal, *r.QueryRuns); err == nil {
				a.Checkouts, err = readCheckouts(journal)
			}
			return err
		})
	case r.QueryCheckouts:
		failed = here.Journal(func(journal *state.Reader) (err error) {
			a.Checkouts, err = readCheckouts(journal)
			return err
		})
	case r.RecordRollback != nil:
		failed = notes.BesideJournal(here.JournalPath).RecordRollback(*r.RecordRollback)
	case r.QueryCommit != nil:
		failed = here.Journal(func(journal *state.Reader) error {
			last, err := journal.LastApplied(*r.QueryCommit)
			if err != nil || last == nil {
				return err
			}
			match, err := status.ReadMatch(here.JournalPath, journal, *r.QueryCommit)
			a.Commit, a.Matched = last.Run.Checkout.Commit, match.Commit
			return err
		})
	case r.QueryClones:
		readErr = here.Journal(func(journal *state.Reader) (err error) {
			a.Clones, err = ReadAppliedClones(journal)
			return err
		})
	case r.QueryHeld != nil:
		readErr = here.Journal(func(journal *state.Reader) (err error) {
			a.Held, err = hostlist.ReadHeld(journal, *r.QueryHeld)
			return err
		})
	case r.QueryReboot:
		failed = here.Journal(func(journal *state.Reader) (err error) {
			a.Reboot, a.IsLocked, err = readReboot(journal)
			return err
		})
	case r.QueryMissingFiles != nil:
		failed = here.Journal(func(journal *state.Reader) error {
			for _, hash := range r.QueryMissingFiles {
				if blob, _, err := journal.OpenBlob(hash); err != nil || blob.Close() != nil {
					a.Lacks = append(a.Lacks, hash)
				}
			}
			return nil
		})
	default:
		failed = errors.New("answer a request: it asks for nothing")
	}
	return readErr, failed
}

// An outbox queues frames and sends them in order, so that a slow or dead connection never blocks a run.
type outbox struct {
	mu           sync.Mutex
	queue        []byte
	activity     []byte // the latest progress text, or nil once it is sent
	wake         chan struct{}
	empty        chan struct{} // a receive succeeds while the queue is empty
	disconnected <-chan struct{}
}

// activityInterval is how often the remote golem reports its current activity.
const activityInterval = 100 * time.Millisecond

func newOutbox(w io.Writer, gone <-chan struct{}) *outbox {
	o := &outbox{wake: make(chan struct{}, 1), empty: make(chan struct{}), disconnected: gone}
	go o.sendLoop(w)
	return o
}

func (o *outbox) sendLoop(w io.Writer) {
	pings, activities := time.NewTicker(pingInterval), time.NewTicker(activityInterval)
	for {
		o.mu.Lock()
		data := o.queue
		o.queue = nil
		o.mu.Unlock()
		if data != nil {
			_, _ = w.Write(data) // readFrames detects a lost connection
			continue
		}
		select {
		case <-o.disconnected:
			return
		case <-o.wake:
		case o.empty <- struct{}{}:
		case <-pings.C:
			o.enqueue(frame{kind: framePing})
		case <-activities.C:
			o.mu.Lock()
			if o.activity != nil {
				o.queue, o.activity = append(o.queue, frame{frameActivity, o.activity}.encode()...), nil
			}
			o.mu.Unlock()
		}
	}
}

func (o *outbox) enqueue(f frame) {
	o.mu.Lock()
	if o.queue = append(o.queue, f.encode()...); f.kind == frameResponse {
		o.activity = nil
	}
	o.mu.Unlock()
	select {
	case o.wake <- struct{}{}:
	default:
	}
}

func (o *outbox) setActivity(text string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.activity = append([]byte{}, text...)
}

// flush waits until the queue is empty or the connection has ended.
func (o *outbox) flush() {
	for {
		select {
		case <-o.empty:
		case <-o.disconnected:
			return
		}
		o.mu.Lock()
		sent := o.queue == nil
		o.mu.Unlock()
		if sent {
			return
		}
	}
}
