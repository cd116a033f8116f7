package apply

import (
	"slices"
	"sync"
	"time"

	"golem/plan"
	"golem/reconcilers"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/state"
)

// An Event is one thing that happened, as apply --json prints it: one a line.
type Event struct {
	Type      string        `json:"type"`
	Seq       int           `json:"seq"`
	Time      string        `json:"time"`
	Leaf      string        `json:"leaf"`
	Key       string        `json:"key"`
	Op        string        `json:"op,omitempty"`
	Outcome   state.Outcome `json:"outcome,omitempty"`
	Unchanged bool          `json:"unchanged,omitempty"` // of enacted: only the journal took note
	Glyphs    int           `json:"glyphs,omitempty"`    // of leaf_started and enacting: how many
	Attempt   int           `json:"attempt,omitempty"`   // of retrying: the one that failed, from 1
	Delay     float64       `json:"delay,omitempty"`     // of retrying: seconds until the next one
	Elapsed   float64       `json:"elapsed,omitempty"`   // of alive: seconds so far
	Message   string        `json:"message,omitempty"`
	Cause     string        `json:"cause,omitempty"` // of retrying and failed, in short
	// UndoComplete is false in the leaf_ended of a leaf whose undo is not whole.
	UndoComplete *bool `json:"undo_complete,omitempty"`
	// What follows is for people: of enacted what happened to the thing, and of retrying and failed what a log says about it.
	Did plan.Verb `json:"-"`
	Why string    `json:"-"`
	// Early says of retrying that a check came before its service was ready, which is no fault.
	Early bool `json:"-"`
	// More says that another event follows at once, so that both can be written together.
	More bool `json:"-"`
}

// An emitter sends the events and activities of a run to the caller's listeners.
type emitter struct {
	progress
	host *host.Host
	now  func() time.Time

	mu       sync.Mutex  // heartbeats come from another goroutine
	listener func(Event) // nil discards the events
	seq      int
}

func newEmitter(o Options) *emitter { return &emitter{host: o.Host, now: o.clock(), listener: o.Tell} }

// emit numbers and redacts an event, and passes it to the listener.
func (e *emitter) emit(ev Event) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.wait(firstSign)
	if e.listener == nil {
		return
	}
	e.seq++
	ev.Seq = e.seq
	ev.redact(&e.host.Secrets)
	ev.Time = e.now().UTC().Format(time.RFC3339Nano)
	e.listener(ev)
}

// leafFailed adds a leaf's error to the report, and emits it.
func (e *emitter) leafFailed(r *Report, leaf string, err error) {
	r.fail(leaf, err)
	cause, _ := diagnose(err)
	e.emit(Event{Type: "failed", Leaf: leaf, Key: string(failedKey(err)), Message: message(err), Cause: cause, Why: logged(err)})
}

// leafEnded marks a leaf as ended, and emits its outcome. Call it only after the outcome is journaled.
func (e *emitter) leafEnded(l *LeafReport) {
	l.ended = true
	e.emit(Event{Type: "leaf_ended", Leaf: l.Leaf, Outcome: l.Outcome, UndoComplete: l.stored(l.Outcome).UndoComplete})
}

// reportEnacted reports and tells the glyphs of turns that are done on the host.
func (x *executor) reportEnacted(leaf string, turns []*port.Turn) {
	more := countGlyphs(turns)
	for _, t := range turns {
		if left := plan.RemainingOf(t); left != nil {
			left.Name, left.Reason = x.w.Host.Secrets.Redact(left.Name), x.w.Host.Secrets.Redact(left.Reason)
			x.report.obstacles[*left] = x.w.Host.Secrets.Redact(reconcilers.TellByProduct(t).Obstacle)
			x.report.Remains = append(x.report.Remains, *left)
		}
		for _, c := range t.Changes { // the plan may have named two outcomes of a removal
			if c.Op != state.Remove || c.Verb == "" {
				continue
			}
			if g := x.report.glyph(leaf, c.Key); g != nil {
				g.verb = plan.VerbOf(c)
			}
		}
		if t.Reboot != "" {
			x.report.rebootFor = append(x.report.rebootFor, x.w.Host.Secrets.Redact(t.Reboot))
		}
		for _, left := range t.Remains {
			name, why := x.w.Host.Secrets.Redact(host.Quoted(left.Name)), x.w.Host.Secrets.Redact(left.Why)
			if remains := (plan.Remaining{Name: name, Reason: why}); !slices.Contains(x.report.Remains, remains) {
				x.report.Remains = append(x.report.Remains, remains) // a package and its dependency may both leave it
			}
		}
		for _, part := range reconcilers.PartsOf(t.Step) {
			x.report.mark(leaf, part, Applied)
			ev := Event{Type: "enacted", Leaf: leaf, Key: string(part.Key), Op: string(part.Op), Unchanged: !part.Changed}
			if g := x.report.glyph(leaf, part.Key); g != nil {
				left, isPath := host.NodeIn(t.Leaves)
				wentWithPackage := t.LastWave && isPath && left.Type == host.Absent
				isDeclaredUnit := t.Sort == port.UnitSort && g.Op != state.Remove
				g.asPlanned = (isDeclaredUnit || wentWithPackage) && !g.verb.Silent()
				ev.Did = g.Did()
			}
			more--
			ev.More = more > 0
			x.events.emit(ev)
		}
	}
}

// reportBroken reports how far a batch came that will be undone: to the turn that failed, or to its end if
// all of it is one transaction.
func (r *Report) reportBroken(leaf string, turns []*port.Turn, failed int, err error) {
	if turns[0].BatchPlan == nil {
		turns = turns[:failed+1]
	}
	for i, t := range turns {
		for _, part := range reconcilers.PartsOf(t.Step) {
			outcome := RolledBack
			if i == failed && part.Key == culprit(t, err) && !Interrupted(err) {
				outcome = Failed
			}
			r.mark(leaf, part, outcome)
		}
	}
}

// ended tells how a leaf ended, once that is on disk.
func (x *executor) ended(leaf string, outcome state.Outcome) {
	x.report.leaf(leaf).Outcome = outcome
	x.staleness.leafEnded(outcome)
	x.events.leafEnded(x.report.leaf(leaf))
}
