package fleet

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"sync/atomic"
	"time"

	"golem/apply"
	"golem/plan"
	"golem/reconcilers/port"
	"golem/scrolls"
)

// A Job is one command at the far end: its order, its streams, and its outcome.
type Job struct {
	Order
	Stdin, Stdout, Stderr *os.File
	// Input is the other machine's standard input, for an Order with Piped. Without a Terminal, Stdin is the same.
	Input *os.File
	// PlanFile is where the plan file of an Order with Save or Saved lies on this host.
	PlanFile string
	Outcome  Outcome

	server *server
	shown  shown
	// Document, where set, replaces the standard output.
	Document []byte
}

// shown is what a held run leaves for the one that applies its plan.
type shown struct {
	Prints        []plan.Fingerprint
	Recovered     *apply.Recovered
	FailedSources []port.FailedSource `json:",omitempty"`
	Paused        *plan.Pause
}

// FailedSources returns the sources of apt that did not answer the held run of an upgrade.
func (j *Job) FailedSources() []port.FailedSource { return j.shown.FailedSources }

// ErrHeld ends a run that has a plan, and waits for the approval of all hosts' plans.
var ErrHeld = errors.New("the plan waits for approval")

// run runs a command to its end, whatever becomes of the connection.
func (s *server) run(ctx context.Context, args []string, o Order) *Outcome {
	j := &Job{Order: o, server: s}
	keep := s.store.reserveOutcome(o.Ticket)
	err := s.store.endFiles()
	if err == nil && o.Shown != nil {
		err = json.Unmarshal(o.Shown, &j.shown)
	}
	if err == nil {
		err = j.run(ctx, args)
	}
	if err != nil {
		j.Outcome = Outcome{Code: codeError, Faults: []Fault{{Text: err.Error()}}}
	}
	j.Outcome.User = os.Geteuid() != 0
	if out := bytes.TrimSpace(j.Outcome.Stdout); j.Document != nil {
		j.Outcome.Stdout = j.Document
	} else if j.Outcome.Run != nil && bytes.HasPrefix(out, []byte("{")) { // events, and the report last
		j.Outcome.Stdout = out[bytes.LastIndexByte(out, '\n')+1:]
	}
	keep(&j.Outcome)
	return &j.Outcome
}

// run runs the command with its streams and its plan file.
func (j *Job) run(ctx context.Context, args []string) (err error) {
	if j.Save || j.Saved != "" {
		if j.PlanFile, err = j.server.store.planFile(); err != nil {
			return err
		}
	}
	if j.Saved != "" {
		args = append(args, j.PlanFile)
	}
	if j.Piped {
		end, err := j.openInput(ctx)
		if err != nil {
			return err
		}
		defer end()
	}
	end, err := j.openStreams()
	if err != nil {
		return err
	}
	j.server.golem.Run(ctx, args, j)
	end()
	for i, fault := range j.Outcome.Faults {
		if j.Saved != "" {
			j.Outcome.Faults[i].Text = strings.ReplaceAll(fault.Text, j.PlanFile, j.Saved)
		}
	}
	if j.Save && (j.Outcome.Code == codeDone || j.Outcome.Code == codeChanges) {
		return j.sendPlanFile()
	}
	return nil
}

func (j *Job) sendPlanFile() error {
	f, err := os.Open(j.PlanFile)
	if err == nil {
		defer f.Close()
		_, err = io.Copy(streamed{j.server.out, frameSaved}, f)
	}
	if err != nil {
		return fmt.Errorf("send the saved plan: %w", err)
	}
	return nil
}

// openStreams gives the job pipes, or a terminal. end closes them, when all that was written is passed on.
func (j *Job) openStreams() (end func(), err error) {
	if j.Terminal != nil {
		return j.openTerminal()
	}
	stdin, err1 := os.Open(os.DevNull)
	outR, outW, err2 := os.Pipe()
	errR, errW, err3 := os.Pipe()
	if err := errors.Join(err1, err2, err3); err != nil {
		return nil, fmt.Errorf("open the command's streams: %w", err)
	}
	j.Stdin, j.Stdout, j.Stderr = cmp.Or(j.Input, stdin), outW, errW
	var stdout, stderr bytes.Buffer
	var to io.Writer = &stdout
	if j.Stream {
		to = streamed{j.server.out, frameOutput}
	}
	endOut, endErr := drain(outR, outW, to), drain(errR, errW, &stderr)
	return func() {
		stdin.Close()
		endOut()
		endErr()
		j.Outcome.Stdout, j.Outcome.Stderr = stdout.Bytes(), stderr.Bytes()
	}, nil
}

func (j *Job) openTerminal() (end func(), err error) {
	t, err := openTerminal(*j.Terminal)
	if err == nil {
		err = os.Setenv("TERM", j.Term)
	}
	if err != nil {
		return nil, fmt.Errorf("open a terminal: %w", err)
	}
	j.Stdin, j.Stdout, j.Stderr = t.slave, t.slave, t.slave
	j.server.terminal.Store(t)
	endOut, ended := drain(t.master, t.slave, streamed{j.server.out, frameOutput}), make(chan struct{})
	go func() {
		select {
		case <-j.server.gone: // nobody is left to answer the question
			j.server.interrupt()
		case <-ended:
		}
	}()
	return func() {
		close(ended)
		j.server.terminal.Store(nil)
		endOut()
	}, nil
}

// drain copies what is written to w, and read from r. end closes both, and does not wait for a daemon that holds w.
func drain(r, w *os.File, to io.Writer) (end func()) {
	var ended atomic.Bool
	done := make(chan struct{})
	impatient := func() { _ = r.SetReadDeadline(time.Now().Add(time.Second)) }
	go func() {
		defer close(done)
		_, _ = io.Copy(to, readerFunc(func(p []byte) (int, error) { // a terminal ends with an error
			if ended.Load() {
				impatient()
			}
			return r.Read(p)
		}))
	}()
	return func() {
		w.Close()
		ended.Store(true)
		impatient()
		<-done
		r.Close()
	}
}

// streamed sends output as it comes. It waits for the line, since a backup may be larger than the memory.
type streamed struct {
	out  *outbox
	kind byte
}

func (s streamed) Write(p []byte) (int, error) {
	select {
	case <-s.out.gone:
	default:
		s.out.put(frame{s.kind, p})
		s.out.flush()
	}
	return len(p), nil
}

// Scroll returns the scroll that was loaded for this host; scrolls.ErrNoScroll if none was.
func (j *Job) Scroll() (*scrolls.Scroll, error) {
	if j.server.scroll == nil {
		return nil, scrolls.ErrNoScroll
	}
	return scrolls.UnpackScroll(j.server.scroll, j.server.store.locate)
}

// Packed returns that scroll as it arrived. Equal scrolls have equal bytes.
func (j *Job) Packed() []byte { return j.server.scroll }

// Approve takes the place of the question. It holds the plan of an Order with Hold, and refuses one that is not
// the Shown one.
func (j *Job) Approve(p *plan.Plan) (err error) {
	prints, err := p.Prints()
	if err != nil {
		return err
	}
	for i := range prints { // this machine keeps those of every host, and a third of a hash tells as much
		p := &prints[i]
		p.Seen, p.Record, p.Does = short(p.Seen), short(p.Record), short(p.Does)
	}
	if j.Hold {
		j.shown.Prints, j.shown.Paused, j.Outcome.Paused = prints, p.Paused, p.Paused
		return ErrHeld
	}
	if moved := plan.Moved(j.shown.Prints, prints); len(moved) > 0 {
		return movedError{&plan.StaleError{Why: moved, Shown: true}}
	}
	return nil
}

// ShownPause returns the pause that the approved plan showed; nil for none.
func (j *Job) ShownPause() *plan.Pause { return j.shown.Paused }

// A movedError says that the host has changed since its plan was shown.
type movedError struct{ error }

func (e movedError) Unwrap() error { return e.error }

// Hint returns the next step.
func (movedError) Hint() string { return "run the command again, to see the new plan" }

func short(hash string) string { return hash[:min(len(hash), 20)] }

// Conclude takes note of a run's report, before that is printed. held says that the run ended with ErrHeld.
func (j *Job) Conclude(r *apply.Report, held bool) (err error) {
	r.Recovered = cmp.Or(r.Recovered, j.shown.Recovered)
	if r.Plan == nil {
		return nil
	}
	o := &j.Outcome
	o.Run, o.Ran, o.Pending = new(r.HostRun()), r.Ran(), r.Ran() && r.Pending != nil
	o.Undone, o.Reboots = o.Run.Undone, r.Reboots
	o.LacksSources = r.LacksOnlySources()
	if held {
		j.Sum(r.Plan)
		j.shown.Recovered = r.Recovered
		o.Shown, err = json.Marshal(j.shown)
	}
	return err
}

// Sum takes note of what the table above the question tells of a plan.
func (j *Job) Sum(p *plan.Plan) {
	o := &j.Outcome
	if o.Reboots = p.Reboots; p.Upgrade == nil {
		return
	}
	o.RebootLikely, j.shown.FailedSources = p.Upgrade.RebootLikely, p.Upgrade.FailedSources
	for c := range p.EachChange {
		o.Packages = append(o.Packages, strings.Join(c.Key.Parts(), ":"))
	}
}

// LogLine sends a line about an event.
func (j *Job) LogLine(text string) {
	if j.Log {
		j.server.out.put(frame{frameLog, []byte(text)})
	}
}

// Watch sends what the run is doing.
func (j *Job) Watch(d apply.Doing) {
	if !j.Live {
		return
	}
	text := apply.About(string(d.Key), cmp.Or(d.Command, d.What))
	if d.Leaf != "" && text != "" {
		text = plan.LeafName(d.Leaf) + ": " + text
	}
	j.server.out.setActivity(text)
}
