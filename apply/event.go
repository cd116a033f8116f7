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

// An Event reports progress during a run. apply --json prints one on each line.
type Event struct {
	Type      string        `json:"type"`
	Seq       int           `json:"seq"`
	Time      string        `json:"time"`
	Leaf      string        `json:"leaf"`
	Key       string        `json:"key"`
	Op        string        `json:"op,omitempty"`
	Outcome   state.Outcome `json:"outcome,omitempty"`
	Unchanged bool          `json:"unchanged,omitempty"` // for "enacted": only the journal changed
	Glyphs    int           `json:"glyphs,omitempty"`    // for "leaf_started" and "enacting": the number of glyphs
	Attempt   int           `json:"attempt,omitempty"`   // for "retrying": the failed attempt, from 1
	Delay     float64       `json:"delay,omitempty"`     // for "retrying": seconds until the next attempt
	Elapsed   float64       `json:"elapsed,omitempty"`   // for "alive": seconds since the activity began
	Message   string        `json:"message,omitempty"`
	Cause     string        `json:"cause,omitempty"` // for "retrying" and "failed": the error in brief
	// UndoComplete is false in a "leaf_ended" event if the leaf's undo is incomplete.
	UndoComplete *bool `json:"undo_complete,omitempty"`
	// Did is the verb to show for "enacted". Why is the log line that explains "retrying" or "failed".
	Did plan.Verb `json:"-"`
	Why string    `json:"-"`
	// Early is true for "retrying" if a check merely ran before its service was ready.
	Early bool `json:"-"`
	// More is true if another event follows immediately, so that both can be written together.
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
	e.delayHeartbeat(firstHeartbeatDelay)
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
	r.addFailure(leaf, err)
	cause, _ := diagnose(err)
	e.emit(Event{Type: "failed", Leaf: leaf, Key: string(failedKey(err)), Message: errorMessage(err), Cause: cause, Why: logCause(err)})
}

// leafEnded marks a leaf as ended, and emits its outcome. Call it only after the outcome is journaled.
func (e *emitter) leafEnded(l *LeafReport) {
	l.hasEnded = true
	e.emit(Event{Type: "leaf_ended", Leaf: l.Leaf, Outcome: l.Outcome, UndoComplete: l.toJournal(l.Outcome).UndoComplete})
}

// reportApplied marks the glyphs of finished turns as applied, and emits an event for each.
func (x *executor) reportApplied(leaf string, turns []*port.Turn) {
	more := countGlyphs(turns)
	for _, t := range turns {
		if left := plan.RemainingOf(t); left != nil {
			left.Name, left.Reason = x.world.Host.Secrets.Redact(left.Name), x.world.Host.Secrets.Redact(left.Reason)
			x.report.obstacles[*left] = x.world.Host.Secrets.Redact(reconcilers.TellByProduct(t).Obstacle)
			x.report.Remains = append(x.report.Remains, *left)
		}
		for _, c := range t.Changes { // the plan may have left open how a removal ends
			if c.Op != state.Remove || c.Verb == "" {
				continue
			}
			if g := x.report.glyph(leaf, c.Key); g != nil {
				g.verb = plan.VerbOf(c)
			}
		}
		if t.Reboot != "" {
			x.report.rebootReasons = append(x.report.rebootReasons, x.world.Host.Secrets.Redact(t.Reboot))
		}
		for _, left := range t.Remains {
			name, why := x.world.Host.Secrets.Redact(host.Quoted(left.Name)), x.world.Host.Secrets.Redact(left.Why)
			if remains := (plan.Remaining{Name: name, Reason: why}); !slices.Contains(x.report.Remains, remains) {
				x.report.Remains = append(x.report.Remains, remains) // a package and its dependency may report the same path
			}
		}
		for _, part := range reconcilers.PartsOf(t.Step) {
			x.report.setGlyphOutcome(leaf, part, Applied)
			ev := Event{Type: "enacted", Leaf: leaf, Key: string(part.Key), Op: string(part.Op), Unchanged: !part.Changed}
			if g := x.report.glyph(leaf, part.Key); g != nil {
				left, isPath := host.NodeIn(t.Leaves)
				wentWithPackage := t.LastWave && isPath && left.Type == host.Absent
				isDeclaredUnit := t.Sort == port.UnitSort && g.Op != state.Remove
				g.doneByEarlierStep = (isDeclaredUnit || wentWithPackage) && !g.verb.Silent()
				ev.Did = g.Did()
			}
			more--
			ev.More = more > 0
			x.events.emit(ev)
		}
	}
}

// markFailedBatch marks the glyphs of a batch that is about to be undone: those up to the failed turn, or all if the
// batch is one transaction.
func (r *Report) markFailedBatch(leaf string, turns []*port.Turn, failed int, err error) {
	if turns[0].BatchPlan == nil {
		turns = turns[:failed+1]
	}
	for i, t := range turns {
		for _, part := range reconcilers.PartsOf(t.Step) {
			outcome := RolledBack
			if i == failed && part.Key == failedKeyInTurn(t, err) && !Interrupted(err) {
				outcome = Failed
			}
			r.setGlyphOutcome(leaf, part, outcome)
		}
	}
}

// endLeaf reports a leaf's outcome. The leaf's steps must be journaled first.
func (x *executor) endLeaf(leaf string, outcome state.Outcome) {
	x.report.leaf(leaf).Outcome = outcome
	x.changes.recordLeafOutcome(outcome)
	x.events.leafEnded(x.report.leaf(leaf))
}
