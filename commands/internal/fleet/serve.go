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

	"golem/apply"
	"golem/scrolls"
	"golem/state"
)

// A Golem is the ordinary command line, as the far end uses it.
type Golem interface {
	// Look opens the host that the flags of a command line name, and calls do in place of the command. It returns nil, or
	// how that failed.
	Look(ctx context.Context, args []string, do func(Local) error) *Outcome
	// Run runs a command line, and fills in the job's Outcome.
	Run(ctx context.Context, args []string, job *Job)
}

// A Local is the host that the far end runs on.
type Local struct {
	Facts    func() map[string]any
	Policy   string // the path of golem.hcl
	ReadData func(*scrolls.Glyph) (map[string]string, error)
	Journal  func(do func(*state.Reader) error) error
}

// A server is the far end of a connection.
type server struct {
	golem     Golem
	store     *store
	out       *outbox
	interrupt context.CancelFunc
	gone      chan struct{} // closed when nothing more will arrive
	terminal  atomic.Pointer[terminal]
	input     chan []byte // the chunks of standard input
	scroll    json.RawMessage
}

// Serve answers requests until the connection ends. dir is the directory that the program lies in.
func Serve(ctx context.Context, in io.Reader, out io.Writer, version, dir string, golem Golem) error {
	if _, err := fmt.Fprintf(out, "\n%sready %s\n", marker, version); err != nil {
		return err
	}
	s := &server{golem: golem, store: openStore(dir), gone: make(chan struct{}), input: make(chan []byte, inputWindow)}
	s.out = newOutbox(out, s.gone)
	defer s.store.close()
	work, interrupt := context.WithCancel(ctx)
	defer interrupt()
	s.interrupt = interrupt
	frames := make(chan frame)
	go s.read(in, frames)
	for {
		select {
		case <-s.gone:
			return nil
		case <-ctx.Done():
			s.out.flush()
			return ctx.Err()
		case f := <-frames:
			if err := s.take(work, f); err != nil {
				return err
			}
		}
	}
}

// read passes on the frames that need an order, and acts on the others at once. It ends when the other end has
// closed the connection, or has been silent for too long.
func (s *server) read(in io.Reader, frames chan<- frame) {
	hangUp := sync.OnceFunc(func() { close(s.gone) })
	defer hangUp()
	silence := time.AfterFunc(4*silenceTime, hangUp)
	r := bufio.NewReaderSize(readerFunc(func(p []byte) (int, error) {
		silence.Reset(4 * silenceTime)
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
			s.input <- f.body // it was asked for, so there is room
		case frameKeys, frameSize:
			if t := s.terminal.Load(); t != nil && t.take(f) {
				s.interrupt()
			}
		default:
			frames <- f
		}
	}
}

type readerFunc func([]byte) (int, error)

func (r readerFunc) Read(p []byte) (int, error) { return r(p) }

func (s *server) take(ctx context.Context, f frame) error {
	switch f.kind {
	case frameFile:
		s.store.beginFile(string(f.body))
	case frameBytes:
		s.store.writeFile(f.body)
	case frameBye:
		s.store.dropOutcomes()
	case frameRequest:
		var r request
		if err := json.Unmarshal(f.body, &r); err != nil {
			return fmt.Errorf("read a request: %w", err)
		}
		body, err := json.Marshal(s.answer(ctx, r))
		if err != nil {
			return fmt.Errorf("encode an answer: %w", err)
		}
		s.out.put(frame{frameAnswer, body})
	}
	return nil
}

func (s *server) answer(ctx context.Context, r request) (a answer) {
	args := make([]string, len(r.Args))
	for i, arg := range r.Args {
		args[i] = string(arg)
	}
	var err error
	switch {
	case r.Order != nil:
		if r.Scroll != nil {
			s.scroll = r.Scroll
		}
		a.Outcome = s.run(ctx, args, *r.Order)
	case r.Fetch != "":
		a.Outcome = s.store.awaitOutcome(ctx, r.Fetch, s.gone)
	case r.Disk != nil:
		a.Disk, err = r.Disk.Answer()
	default:
		a.Failed = s.golem.Look(ctx, args, func(here Local) (failed error) {
			err, failed = look(here, r, &a)
			return failed
		})
	}
	if err != nil {
		a.Error = err.Error()
	}
	return a
}

// look answers a request that needs the host or its journal. unread is an error that a scroll may allow for.
func look(here Local, r request, a *answer) (unread, failed error) {
	switch {
	case r.Facts:
		a.Facts, a.Policy = here.Facts(), scrolls.ExactText(here.Policy)
		a.Disk, unread = scrolls.DiskQuery{Op: scrolls.DiskPolicy, Path: a.Policy}.Answer()
	case r.Data != nil:
		var g *scrolls.Glyph
		if g, failed = scrolls.UnmarshalStored(r.Data.Stored); failed == nil {
			g.Label = r.Data.Label
			a.Values, unread = here.ReadData(g)
		}
	case r.Runs != nil:
		failed = here.Journal(func(journal *state.Reader) (err error) {
			a.Runs, err = apply.ReadPastRuns(journal, *r.Runs)
			return err
		})
	case r.Commit != nil:
		failed = here.Journal(func(journal *state.Reader) error {
			last, err := journal.LastApplied(*r.Commit)
			if last != nil {
				a.Commit = last.Run.Checkout.Commit
			}
			return err
		})
	case r.Clones:
		unread = here.Journal(func(journal *state.Reader) (err error) {
			a.Clones, err = ReadAppliedClones(journal)
			return err
		})
	case r.Reboot:
		failed = here.Journal(func(journal *state.Reader) (err error) {
			a.Reboot, err = apply.ReadRebootProgress(journal)
			return err
		})
	case r.Lacks != nil:
		failed = here.Journal(func(journal *state.Reader) error {
			for _, hash := range r.Lacks {
				if blob, _, err := journal.OpenBlob(hash); err != nil || blob.Close() != nil {
					a.Lacks = append(a.Lacks, hash)
				}
			}
			return nil
		})
	default:
		failed = errors.New("answer a request: it asks for nothing")
	}
	return unread, failed
}

// An outbox sends frames in their order. A run never waits for it: the line may be slow, or dead.
type outbox struct {
	mu       sync.Mutex
	queue    []byte
	activity []byte // the newest, if it was not sent yet
	wake     chan struct{}
	empty    chan struct{} // gets a value while nothing waits to be sent
	gone     <-chan struct{}
}

// activityEvery is how often the far end tells what a run is doing.
const activityEvery = 100 * time.Millisecond

func newOutbox(w io.Writer, gone <-chan struct{}) *outbox {
	o := &outbox{wake: make(chan struct{}, 1), empty: make(chan struct{}), gone: gone}
	go o.send(w)
	return o
}

func (o *outbox) send(w io.Writer) {
	pings, activities := time.NewTicker(pingEvery), time.NewTicker(activityEvery)
	for {
		o.mu.Lock()
		data := o.queue
		o.queue = nil
		o.mu.Unlock()
		if data != nil {
			_, _ = w.Write(data) // the reader notices a connection that has ended
			continue
		}
		select {
		case <-o.gone:
			return
		case <-o.wake:
		case o.empty <- struct{}{}:
		case <-pings.C:
			o.put(frame{kind: framePing})
		case <-activities.C:
			o.mu.Lock()
			if o.activity != nil {
				o.queue, o.activity = append(o.queue, frame{frameActivity, o.activity}.bytes()...), nil
			}
			o.mu.Unlock()
		}
	}
}

func (o *outbox) put(f frame) {
	o.mu.Lock()
	if o.queue = append(o.queue, f.bytes()...); f.kind == frameAnswer {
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

// flush waits until all is sent, or nobody listens any more.
func (o *outbox) flush() {
	for {
		select {
		case <-o.empty:
		case <-o.gone:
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
