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
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls"
)

// A Job is one CLI command that the remote golem runs, with its options, streams and outcome.
type Job struct {
	JobOptions
	Stdin, Stdout, Stderr *os.File
	// Input is the forwarded standard input, if ForwardStdin is set. Without a Terminal, it is the same file as Stdin.
	Input *os.File
	// PlanFile is the plan file's path on this host, if JobOptions.SavePlan or JobOptions.SavedPlanName is set.
	PlanFile string
	Outcome  Outcome

	server  *server
	planned plannedRun
	host    *host.Host
	commits *host.PinRecorder
	// ResultJSON, if set, replaces the command's standard output in Outcome.Stdout.
	ResultJSON []byte
}

// A plannedRun is the state that a remote apply carries over from its planning phase to its applying phase.
type plannedRun struct {
	Prints        []plan.Fingerprint  `json:"Prints"`
	Recovered     *apply.Recovered    `json:"Recovered"`
	FailedSources []port.FailedSource `json:"FailedSources,omitempty"`
	Paused        *plan.Pause         `json:"Paused"`
}

// FailedSources returns the apt sources that failed during the planning run of an upgrade.
func (j *Job) FailedSources() []port.FailedSource { return j.planned.FailedSources }

// UseHost passes the commits and migrations of the other hosts on to the plans for h. Call it for each host that the job opens.
func (j *Job) UseHost(h *host.Host) {
	j.host = h
	run := &h.Run
	run.Pins, run.SharedMigrations = j.commits, j.SharedMigrations
}

// ErrAwaitingApproval ends a remote run after planning, so that the user can approve all hosts' plans at once.
var ErrAwaitingApproval = errors.New("the plan waits for approval")

// runJob runs a command, and stores its outcome under o.OutcomeID, if set, in case the connection is lost.
func (s *server) runJob(ctx context.Context, args []string, o JobOptions) *Outcome {
	j := &Job{JobOptions: o, server: s, commits: host.NewPinRecorder(o.Pins)}
	keep := s.store.reserveOutcome(o.OutcomeID)
	err := s.store.finishUploads()
	if err == nil && o.ApprovedPlan != nil {
		err = json.Unmarshal(o.ApprovedPlan, &j.planned)
	}
	if err == nil {
		err = j.run(ctx, args)
	}
	if err != nil {
		j.Outcome = Outcome{Code: exitError, Faults: []RemoteError{{Text: err.Error()}}}
	}
	j.Outcome.IsUnprivileged, j.Outcome.Commits = os.Geteuid() != 0, j.commits.Used()
	if out := bytes.TrimSpace(j.Outcome.Stdout); j.ResultJSON != nil {
		j.Outcome.Stdout = j.ResultJSON
	} else if j.Outcome.Run != nil && bytes.HasPrefix(out, []byte("{")) { // JSON lines: keep only the last, which is the report
		j.Outcome.Stdout = out[bytes.LastIndexByte(out, '\n')+1:]
	}
	keep(&j.Outcome)
	return &j.Outcome
}

func (j *Job) run(ctx context.Context, args []string) (err error) {
	if j.SavePlan || j.SavedPlanName != "" {
		if j.PlanFile, err = j.server.store.planFile(); err != nil {
			return err
		}
	}
	if j.SavedPlanName != "" {
		args = append(args, j.PlanFile)
	}
	if j.ForwardStdin {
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
	hasRestored := port.WatchRestores()
	j.server.golem.Run(ctx, args, j)
	end()
	j.Outcome.RestoredDatabase = j.OutcomeID != "" && hasRestored()
	for i, fault := range j.Outcome.Faults {
		if j.SavedPlanName != "" {
			j.Outcome.Faults[i].Text = strings.ReplaceAll(fault.Text, j.PlanFile, j.SavedPlanName)
		}
	}
	hasPlan := j.Outcome.WaitsBecause == "" && (j.Outcome.Code == exitOK || j.Outcome.Code == exitChanges)
	if j.SavePlan && hasPlan {
		return j.sendPlanFile()
	}
	return nil
}

func (j *Job) sendPlanFile() error {
	f, err := os.Open(j.PlanFile)
	if err == nil {
		defer f.Close()
		_, err = io.Copy(frameWriter{j.server.out, framePlanFile}, f)
	}
	if err != nil {
		return fmt.Errorf("send the saved plan: %w", err)
	}
	return nil
}

// openStreams connects the job's standard streams to pipes or a pseudo-terminal. The returned function waits until the
// output has been copied, and closes the streams.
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
	if j.StreamStdout {
		to = frameWriter{j.server.out, frameOutput}
	}
	endOut, endErr := startCopy(outR, outW, to), startCopy(errR, errW, &stderr)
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
	endOut, ended := startCopy(t.master, t.slave, frameWriter{j.server.out, frameOutput}), make(chan struct{})
	go func() {
		select {
		case <-j.server.disconnected: // the user is disconnected, and cannot answer a prompt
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

// startCopy copies a pipe's read end r to dst in the background. The returned function closes both ends and finishes
// the copy, without waiting for EOF if a daemon has inherited the write end w.
func startCopy(r, w *os.File, dst io.Writer) (end func()) {
	var ended atomic.Bool
	done := make(chan struct{})
	setDeadline := func() { _ = r.SetReadDeadline(time.Now().Add(time.Second)) }
	go func() {
		defer close(done)
		_, _ = io.Copy(dst, readerFunc(func(p []byte) (int, error) { // a pty returns an error instead of EOF
			if ended.Load() {
				setDeadline()
			}
			return r.Read(p)
		}))
	}()
	return func() {
		w.Close()
		ended.Store(true)
		setDeadline()
		<-done
		r.Close()
	}
}

// A frameWriter sends each write as a frame and waits until it is sent, so that large output is not queued in memory.
type frameWriter struct {
	out  *outbox
	kind byte
}

func (s frameWriter) Write(p []byte) (int, error) {
	select {
	case <-s.out.disconnected:
	default:
		s.out.enqueue(frame{s.kind, p})
		s.out.flush()
	}
	return len(p), nil
}

// Scroll returns the scroll that was loaded for this host; scrolls.ErrNoScroll if none was.
func (j *Job) Scroll() (*scrolls.Scroll, error) {
	if j.LoadError != "" {
		return nil, errors.New(j.LoadError)
	}
	if j.server.scroll == nil {
		return nil, scrolls.ErrNoScroll
	}
	return scrolls.UnpackScroll(j.server.scroll, j.server.store.pathOf)
}

// PackedScroll returns the encoded scroll as it was received. Equal scrolls have equal encodings.
func (j *Job) PackedScroll() []byte { return j.server.scroll }

// Approve replaces the approval prompt on a remote host. With StopAfterPlan, it records the plan and returns
// ErrAwaitingApproval. Otherwise it rejects a plan that differs from the one that the user approved.
func (j *Job) Approve(p *plan.Plan) (err error) {
	prints, err := p.Prints()
	if err != nil {
		return err
	}
	for i := range prints { // shorten the hashes: the local golem keeps them in memory for every host
		p := &prints[i]
		p.Seen, p.Record, p.Does = truncateHash(p.Seen), truncateHash(p.Record), truncateHash(p.Does)
	}
	moved := []string{"no plan was approved"}
	if j.ApprovedPlan != nil {
		moved = plan.Moved(plan.ExcuseSharedMigrations(j.host, j.planned.Prints, prints), prints)
	}
	if j.StopAfterPlan {
		j.Outcome.IsAsApproved = len(moved) == 0 && IsSamePause(j.planned.Paused, p.Paused)
		j.planned.Prints, j.planned.Paused, j.Outcome.Paused = prints, p.Paused, p.Paused
		return ErrAwaitingApproval
	}
	if len(moved) > 0 {
		return stalePlanError{&plan.StaleError{Why: moved, Shown: true}}
	}
	return nil
}

// IsSamePause reports whether two pauses, which may be nil, are the same.
func IsSamePause(a, b *plan.Pause) bool {
	if a == nil || b == nil {
		return a == b
	}
	return a.Reason == b.Reason && a.At.Equal(b.At)
}

// ShownPause returns the host's pause (golem pause) as shown in the approved plan, or nil.
func (j *Job) ShownPause() *plan.Pause { return j.planned.Paused }

// A stalePlanError reports that the host has changed since its plan was shown.
type stalePlanError struct{ error }

func (e stalePlanError) Unwrap() error { return e.error }

// Hint returns the next step.
func (stalePlanError) Hint() string { return "run the command again, to see the new plan" }

func truncateHash(hash string) string { return hash[:min(len(hash), 20)] }

// RecordReport copies a run's report into j.Outcome, before the report is printed. Pass held=true if the run stopped
// with ErrAwaitingApproval.
func (j *Job) RecordReport(r *apply.Report, held bool) (err error) {
	r.Recovered = cmp.Or(r.Recovered, j.planned.Recovered)
	if r.Plan == nil {
		return nil
	}
	o := &j.Outcome
	o.Run, o.Ran, o.AwaitsConfirmation = new(r.HostRun()), r.Ran(), r.Ran() && r.Pending != nil
	o.Undone, o.Reboots = o.Run.Undone, r.Reboots
	o.LacksSources, o.NotInEffect, o.OnlyNotInEffect = r.LacksOnlySources(), len(r.NotInEffect) > 0, r.IsOnlyNotInEffect()
	o.Scroll, o.Blocks, o.Retry, o.OnlyBlocked = r.Name, r.Blocks, r.Retry, r.IsOnlyBlocked()
	if o.Ran {
		o.OnlyWorse, o.Expected, o.Deletions = r.IsOnlyWorse(), r.ExpectedEffects(), r.Deletions
		o.AwaitsCorrection = r.AwaitsCorrection()
		j.recordMigrationResults(r)
	}
	if held {
		j.RecordPlanSummary(r.Plan)
		j.planned.Recovered = r.Recovered
		o.Shown, err = json.Marshal(j.planned)
	}
	return err
}

// RecordPlanSummary records the plan's migrations, reboot and upgraded packages, for the overview.
func (j *Job) RecordPlanSummary(p *plan.Plan) {
	j.RecordMigrations(p)
	o := &j.Outcome
	if o.Reboots = p.Reboots; p.Upgrade == nil {
		return
	}
	o.RebootLikely, j.planned.FailedSources = p.Upgrade.RebootLikely, p.Upgrade.FailedSources
	for c := range p.EachChange {
		o.Packages = append(o.Packages, strings.Join(c.Key.Parts(), ":"))
	}
}

// LogLine sends a log line to the local golem, if JobOptions.SendEventLog is set.
func (j *Job) LogLine(text string) {
	if j.SendEventLog {
		j.server.out.enqueue(frame{frameLog, []byte(text)})
	}
}

// SendActivity sends the run's current activity to the local golem, if JobOptions.SendProgress is set.
func (j *Job) SendActivity(d apply.Activity) {
	if !j.SendProgress {
		return
	}
	text := d.Text()
	if d.Leaf != "" && text != "" {
		text = plan.LeafName(d.Leaf) + ": " + text
	}
	if d.LastLine != "" {
		text += outputSeparator + d.LastLine
	}
	j.server.out.setActivity(text)
}
