package apply

import (
	"slices"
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

// tell numbers an event and passes it on, one at a time: signs of life come from another goroutine.
func (e *engine) tell(ev Event) {
	e.telling.Lock()
	defer e.telling.Unlock()
	e.progress.wait(firstSign) // something is told
	if e.Tell == nil || e.silent {
		return
	}
	e.seq++
	ev.Seq = e.seq
	ev.redact(&e.Host.Secrets)
	ev.Time = e.Now().UTC().Format(time.RFC3339Nano)
	e.Tell(ev)
}

// reportEnacted reports and tells the glyphs of turns that are done on the host.
func (e *engine) reportEnacted(leaf string, turns []*port.Turn) {
	more := countGlyphs(turns)
	for _, t := range turns {
		if left := plan.RemainingOf(t); left != nil {
			left.Name, left.Reason = e.Host.Secrets.Redact(left.Name), e.Host.Secrets.Redact(left.Reason)
			e.report.obstacles[*left] = e.Host.Secrets.Redact(reconcilers.TellByProduct(t).Obstacle)
			e.report.Remains = append(e.report.Remains, *left)
		}
		for _, c := range t.Changes { // the plan may have named two outcomes of a removal
			if c.Op != state.Remove || c.Verb == "" {
				continue
			}
			if g := e.report.glyph(leaf, c.Key); g != nil {
				g.verb = plan.VerbOf(c)
			}
		}
		if t.Reboot != "" {
			e.report.rebootFor = append(e.report.rebootFor, e.Host.Secrets.Redact(t.Reboot))
		}
		for _, left := range t.Remains {
			name, why := e.Host.Secrets.Redact(host.Quoted(left.Name)), e.Host.Secrets.Redact(left.Why)
			if remains := (plan.Remaining{Name: name, Reason: why}); !slices.Contains(e.report.Remains, remains) {
				e.report.Remains = append(e.report.Remains, remains) // a package and its dependency may both leave it
			}
		}
		for _, part := range reconcilers.PartsOf(t.Step) {
			e.report.mark(leaf, part, Applied)
			ev := Event{Type: "enacted", Leaf: leaf, Key: string(part.Key), Op: string(part.Op), Unchanged: !part.Changed}
			if g := e.report.glyph(leaf, part.Key); g != nil {
				left, isPath := host.NodeIn(t.Leaves)
				wentWithPackage := t.LastWave && isPath && left.Type == host.Absent
				isDeclaredUnit := t.Sort == port.UnitSort && g.Op != state.Remove
				g.asPlanned = (isDeclaredUnit || wentWithPackage) && !g.verb.Silent()
				ev.Did = g.Did()
			}
			more--
			ev.More = more > 0
			e.tell(ev)
		}
	}
}

// reportBroken reports how far a batch came that will be undone: to the turn that failed, or to its end if
// all of it is one transaction.
func (e *engine) reportBroken(leaf string, turns []*port.Turn, failed int, err error) {
	if turns[0].BatchPlan == nil {
		turns = turns[:failed+1]
	}
	for i, t := range turns {
		for _, part := range reconcilers.PartsOf(t.Step) {
			outcome := RolledBack
			if i == failed && part.Key == culprit(t, err) && !Interrupted(err) {
				outcome = Failed
			}
			e.report.mark(leaf, part, outcome)
		}
	}
}

// ended tells how a leaf ended, once that is on disk.
func (e *engine) ended(leaf string, outcome state.Outcome) {
	e.report.leaf(leaf).ended = true
	e.staleness.leafEnded(outcome)
	e.tell(Event{Type: "leaf_ended", Leaf: leaf, Outcome: outcome, UndoComplete: e.report.leaf(leaf).stored(outcome).UndoComplete})
}
