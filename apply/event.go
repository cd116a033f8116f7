package apply

import (
	"cmp"
	"slices"
	"strings"
	"sync"
	"time"

	"golem/plan"
	"golem/reconcilers/host"
	"golem/scrolls"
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
	// Description is the scroll's own text for the event's command or check.
	Description string `json:"description,omitempty"`
	// UndoComplete is false in a "leaf_ended" event if the leaf's undo is incomplete.
	UndoComplete *bool `json:"undo_complete,omitempty"`
	// Did is the verb to show for "enacted". Why is the log line that explains "retrying" or "failed".
	Did plan.Verb `json:"-"`
	Why string    `json:"-"`
	// Repeats is true for "retrying" if the attempt failed with the error of the first one.
	Repeats bool `json:"-"`
	// More is true if another event follows immediately, so that both can be written together.
	More bool `json:"-"`
}

// An emitter sends the events and activities of a run to the caller's listeners.
type emitter struct {
	activityTracker
	host    *host.Host
	now     func() time.Time
	outputs *outputQueue

	mu       sync.Mutex  // heartbeats come from another goroutine
	listener func(Event) // nil discards the events
	seq      int
	heldEnds map[string]*Event // see holdEnd
}

func newEmitter(o Options) *emitter {
	return &emitter{host: o.Host, now: o.clock(), outputs: &outputQueue{}, listener: o.Tell, heldEnds: map[string]*Event{}}
}

func (e *emitter) emit(ev Event) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.delayHeartbeat(firstHeartbeatDelay)
	if _, isHeld := e.heldEnds[ev.Leaf]; isHeld && ev.Type == "leaf_ended" {
		e.heldEnds[ev.Leaf] = &ev
		return
	}
	if e.listener == nil {
		return
	}
	e.seq++
	ev.Seq = e.seq
	ev.redact(&e.host.Secrets)
	ev.Time = e.now().UTC().Format(time.RFC3339Nano)
	e.listener(ev)
}

// holdEnd delays a leaf's "leaf_ended" until releaseEnd, so that the leaves of a group end in source order.
func (e *emitter) holdEnd(leaf string) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if _, isHeld := e.heldEnds[leaf]; !isHeld {
		e.heldEnds[leaf] = nil
	}
}

func (e *emitter) releaseEnd(leaf string) {
	e.mu.Lock()
	held := e.heldEnds[leaf]
	delete(e.heldEnds, leaf)
	e.mu.Unlock()
	if held != nil {
		e.emit(*held)
	}
}

// mute discards the events until the result is called. Activities are still reported.
func (e *emitter) mute() (unmute func()) {
	e.mu.Lock()
	defer e.mu.Unlock()
	listener := e.listener
	e.listener = nil
	return func() {
		e.mu.Lock()
		defer e.mu.Unlock()
		e.listener = listener
	}
}

// leafFailed adds a leaf's error to the report, and emits it.
func (e *emitter) leafFailed(r *Report, leaf string, err error) {
	r.addFailure(leaf, err)
	cause, _ := splitDiagnostics(err)
	e.emit(Event{
		Type: "failed", Leaf: leaf, Key: string(failedKey(err)), Message: errorMessage(err), Cause: cause, Why: logCause(err),
		Description: r.description(failedKey(err)),
	})
}

// leafEnded marks a leaf as ended, and emits its outcome. Call it only after the outcome is journaled.
func (e *emitter) leafEnded(l *LeafReport) {
	l.hasEnded = true
	e.emit(Event{Type: "leaf_ended", Leaf: l.Leaf, Outcome: l.Outcome, UndoComplete: l.toJournal(l.Outcome).UndoComplete})
}

// An Activity describes the current work of a run. The field What is a short label, or "" if Key says enough.
type Activity struct {
	Leaf    string
	Key     scrolls.Key
	What    string
	Command string // the external command that runs; "" for none
	Since   time.Time
	// Description is the scroll's own text for Command, or "".
	Description string
	// LastLine is the newest line that a command glyph or apt has printed, redacted.
	LastLine string
}

// Text describes the activity in one line, without its leaf.
func (d Activity) Text() string {
	return cmp.Or(d.Description, About(string(d.Key), cmp.Or(d.Command, d.What)))
}

// A long step sends its first heartbeat after firstHeartbeatDelay. The delay then doubles, up to maxHeartbeatDelay.
const (
	firstHeartbeatDelay = 10 * time.Second
	maxHeartbeatDelay   = 5 * time.Minute
)

// An activityTracker tracks a run's nested activities, and sends a heartbeat after a period without events.
type activityTracker struct {
	mu          sync.Mutex
	activities  []*Activity // the innermost last
	timer       *time.Timer
	delay       time.Duration
	onHeartbeat func(Activity)
	onChange    func(Activity) // may be nil
}

// beginActivity starts an activity, and returns the function that ends it. If d.Leaf is empty, it is copied from the
// enclosing activity. So are d.Key and d.What, if both are empty.
func (p *activityTracker) beginActivity(d Activity) (end func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if n := len(p.activities); n > 0 {
		outer := p.activities[n-1]
		if d.Leaf == "" {
			d.Leaf = outer.Leaf
		}
		if d.Key == "" && d.What == "" {
			d.Key, d.What = outer.Key, outer.What
		}
	}
	d.Since = time.Now()
	p.activities = append(p.activities, &d)
	p.startHeartbeat()
	p.notifyChange()
	return func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.activities = slices.DeleteFunc(p.activities, func(o *Activity) bool { return o == &d })
		if len(p.activities) == 0 && p.timer != nil {
			p.timer.Stop()
			p.timer = nil
		}
		p.notifyChange()
	}
}

// swapActivities replaces the nested activities with those of another open leaf, and returns the former ones.
func (p *activityTracker) swapActivities(activities []*Activity) (former []*Activity) {
	p.mu.Lock()
	defer p.mu.Unlock()
	former, p.activities = p.activities, activities
	if len(activities) > 0 {
		p.startHeartbeat()
		p.notifyChange()
	}
	return former
}

func (p *activityTracker) startHeartbeat() {
	if p.timer == nil && p.onHeartbeat != nil {
		p.delay = firstHeartbeatDelay
		p.timer = time.AfterFunc(p.delay, p.sendHeartbeat)
	}
}

func (p *activityTracker) notifyChange() {
	if p.onChange != nil {
		p.onChange(p.innermost())
	}
}

func (p *activityTracker) innermost() Activity {
	if n := len(p.activities); n > 0 {
		return *p.activities[n-1]
	}
	return Activity{}
}

func (p *activityTracker) currentActivity() Activity {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.innermost()
}

func (p *activityTracker) delayHeartbeat(gap time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.timer != nil {
		p.delay = gap
		p.timer.Reset(gap)
	}
}

// sendHeartbeat reports the innermost activity that has lasted half of firstHeartbeatDelay, or else the outermost. Half
// is enough, because an activity usually starts a little after the event that reset the timer.
func (p *activityTracker) sendHeartbeat() {
	p.mu.Lock()
	var long Activity
	for _, d := range slices.Backward(p.activities) {
		long = *d
		if time.Since(d.Since) >= firstHeartbeatDelay/2 {
			break
		}
	}
	gap := min(2*p.delay, maxHeartbeatDelay)
	ended := p.timer == nil
	p.mu.Unlock()
	if ended || long.Since.IsZero() {
		return
	}
	p.onHeartbeat(long) // emits an event, which resets the delay
	p.delayHeartbeat(gap)
}

// listen starts heartbeats, and passes each activity to the watch callback, including programs run on the host. The
// returned function stops all further events.
func (e *emitter) listen(watch func(Activity)) (end func()) {
	if watch != nil {
		e.onChange = func(d Activity) { watch(d.redacted(&e.host.Secrets)) }
	}
	e.onHeartbeat = func(d Activity) {
		e.emit(Event{
			Type: "alive", Leaf: d.Leaf, Key: string(d.Key), Message: cmp.Or(d.Command, d.What), Description: d.Description,
			Elapsed: time.Since(d.Since).Round(time.Second).Seconds(),
		})
	}
	e.host.Watch = func(c host.Command) func() {
		return e.beginActivity(Activity{Command: c.Brief(), Description: c.Description})
	}
	e.host.Waits = func(what string) func() {
		end := e.beginActivity(Activity{Command: what})
		now := e.currentActivity()
		e.emit(Event{Type: "alive", Leaf: now.Leaf, Key: string(now.Key), Message: what})
		return end
	}
	e.host.Log = e.logOutput
	return func() {
		e.host.Watch, e.host.Waits, e.host.Log = nil, nil, nil
		e.mu.Lock()
		defer e.mu.Unlock()
		e.listener = nil // discard a heartbeat that is already under way
	}
}

// These functions hide secrets. Every message passes through one of them before it reaches a listener or the history.

func (ev *Event) redact(s *scrolls.Secrets) {
	ev.Description = s.Redact(ev.Description)
	for _, text := range []*string{&ev.Message, &ev.Cause, &ev.Why} {
		*text = s.RedactMessage(*text, scrolls.Key(ev.Key))
	}
}

func (d Activity) redacted(s *scrolls.Secrets) Activity {
	d.What, d.Command = s.RedactMessage(d.What, d.Key), s.RedactMessage(d.Command, d.Key)
	d.Description = s.Redact(d.Description)
	return d
}

func (f *Failure) redact(s *scrolls.Secrets) {
	key := scrolls.Key(f.Key)
	f.Message, f.Cause, f.Hint = s.RedactMessage(f.Message, key), s.RedactMessage(f.Cause, key), s.RedactMessage(f.Hint, key)
	f.attemptCause, f.Description = s.RedactMessage(f.attemptCause, key), s.Redact(f.Description)
	if f.undoErr != nil && s.RedactMessage(f.undoErr.prefix(), key) != f.undoErr.prefix() {
		f.undoErr = nil
	}
	for i := range f.Diagnostics {
		d := &f.Diagnostics[i]
		d.Of = s.RedactMessage(d.Of, key)
		if len(d.Lines) > 0 { // redact the lines together, since a secret may span several
			d.Lines = strings.Split(s.RedactMessage(strings.Join(d.Lines, "\n"), key), "\n")
		}
	}
}

func redactOutcomes(s *scrolls.Secrets, leaves []state.LeafOutcome) {
	for _, leaf := range leaves {
		redactEach(s, leaf.Failures)
	}
}

func redactEach(s *scrolls.Secrets, messages []string) {
	for i, text := range messages {
		messages[i] = s.RedactMessage(text)
	}
}
