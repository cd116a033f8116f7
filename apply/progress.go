package apply

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"golem/reconcilers/host"
	"golem/scrolls"
)

// An Activity is the current work of a run. What describes it in a few words; it is empty if the key says enough.
type Activity struct {
	Leaf    string
	Key     scrolls.Key
	What    string
	Command string // the external command that runs; "" for none
	Since   time.Time
}

// A long step sends its first heartbeat after firstHeartbeatDelay. The delay then doubles, up to maxHeartbeatDelay.
const (
	firstHeartbeatDelay = 10 * time.Second
	maxHeartbeatDelay   = 5 * time.Minute
)

// progress tracks the current activities of a run, and sends a heartbeat when no event has been emitted for a while.
type progress struct {
	mu          sync.Mutex
	activities  []*Activity // the innermost last
	timer       *time.Timer
	delay       time.Duration
	onHeartbeat func(Activity)
	onChange    func(Activity) // may be nil
}

// beginActivity starts an activity, and returns the function that ends it. An activity without a leaf or key inherits
// them from the enclosing one.
func (p *progress) beginActivity(d Activity) (end func()) {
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
	if p.timer == nil && p.onHeartbeat != nil {
		p.delay = firstHeartbeatDelay
		p.timer = time.AfterFunc(p.delay, p.sendHeartbeat)
	}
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

// notifyChange passes the innermost activity to the listener.
func (p *progress) notifyChange() {
	if p.onChange != nil {
		p.onChange(p.innermost())
	}
}

func (p *progress) innermost() Activity {
	if n := len(p.activities); n > 0 {
		return *p.activities[n-1]
	}
	return Activity{}
}

func (p *progress) currentActivity() Activity {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.innermost()
}

func (p *progress) delayHeartbeat(gap time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.timer != nil {
		p.delay = gap
		p.timer.Reset(gap)
	}
}

// sendHeartbeat reports the innermost activity that has lasted a while. Half the delay is enough, because an activity
// usually starts a little after the last event.
func (p *progress) sendHeartbeat() {
	p.mu.Lock()
	var long Activity
	for _, d := range slices.Backward(p.activities) {
		if long = *d; time.Since(d.Since) >= firstHeartbeatDelay/2 {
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

// listen starts heartbeats, and reports each activity to watch, including the host's commands. No event is emitted
// after end is called.
func (e *emitter) listen(watch func(Activity)) (end func()) {
	if watch != nil {
		e.onChange = func(d Activity) { watch(d.redacted(&e.host.Secrets)) }
	}
	e.onHeartbeat = func(d Activity) {
		e.emit(Event{
			Type: "alive", Leaf: d.Leaf, Key: string(d.Key), Message: cmp.Or(d.Command, d.What),
			Elapsed: time.Since(d.Since).Round(time.Second).Seconds(),
		})
	}
	e.host.Watch = func(c host.Command) func() { return e.beginActivity(Activity{Command: c.Brief()}) }
	e.host.Waits = func(what string) func() {
		end := e.beginActivity(Activity{Command: what})
		now := e.currentActivity()
		e.emit(Event{Type: "alive", Leaf: now.Leaf, Key: string(now.Key), Message: what})
		return end
	}
	return func() {
		e.host.Watch, e.host.Waits = nil, nil
		e.mu.Lock()
		defer e.mu.Unlock()
		e.listener = nil // discard a heartbeat that is already under way
	}
}
