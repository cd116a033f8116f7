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

// A step that takes long gives its first sign of life after firstSign. Each further one comes after twice the
// time, up to maxSign.
const (
	firstSign = 10 * time.Second
	maxSign   = 5 * time.Minute
)

// progress knows what a run is doing, and gives a sign of life if nothing else is told for a while.
type progress struct {
	mu      sync.Mutex
	doing   []*Activity // the innermost last
	timer   *time.Timer
	gap     time.Duration
	sign    func(Activity) // is called when a sign of life is due
	changed func(Activity) // is called when the run does something else; may be nil
}

// begin says that something is done from now on, and end that it is over. A Doing without a leaf or key has
// that of the one it is part of.
func (p *progress) begin(d Activity) (end func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if n := len(p.doing); n > 0 {
		outer := p.doing[n-1]
		if d.Leaf == "" {
			d.Leaf = outer.Leaf
		}
		if d.Key == "" && d.What == "" {
			d.Key, d.What = outer.Key, outer.What
		}
	}
	d.Since = time.Now()
	p.doing = append(p.doing, &d)
	if p.timer == nil && p.sign != nil {
		p.gap = firstSign
		p.timer = time.AfterFunc(p.gap, p.signal)
	}
	p.show()
	return func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.doing = slices.DeleteFunc(p.doing, func(o *Activity) bool { return o == &d })
		if len(p.doing) == 0 && p.timer != nil {
			p.timer.Stop()
			p.timer = nil
		}
		p.show()
	}
}

// show passes on the innermost thing that is done.
func (p *progress) show() {
	if p.changed != nil {
		p.changed(p.innermost())
	}
}

func (p *progress) innermost() Activity {
	if n := len(p.doing); n > 0 {
		return *p.doing[n-1]
	}
	return Activity{}
}

// now returns the innermost thing that is done.
func (p *progress) current() Activity {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.innermost()
}

// wait puts off the next sign.
func (p *progress) wait(gap time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.timer != nil {
		p.gap = gap
		p.timer.Reset(gap)
	}
}

// signal gives a sign of the innermost thing that has lasted for a while. What began shortly after something
// was told has lasted a little less than the silence.
func (p *progress) signal() {
	p.mu.Lock()
	var long Activity
	for _, d := range slices.Backward(p.doing) {
		if long = *d; time.Since(d.Since) >= firstSign/2 {
			break
		}
	}
	gap := min(2*p.gap, maxSign)
	ended := p.timer == nil
	p.mu.Unlock()
	if ended || long.Since.IsZero() {
		return
	}
	p.sign(long) // this is told, and so resets the gap
	p.wait(gap)
}

// listen connects a run's progress to its listeners, and has the host say which commands run. end ends that.
func (e *emitter) listen(watch func(Activity)) (end func()) {
	if watch != nil {
		e.changed = func(d Activity) { watch(d.redacted(&e.host.Secrets)) }
	}
	e.sign = func(d Activity) {
		e.emit(Event{
			Type: "alive", Leaf: d.Leaf, Key: string(d.Key), Message: cmp.Or(d.Command, d.What),
			Elapsed: time.Since(d.Since).Round(time.Second).Seconds(),
		})
	}
	e.host.Watch = func(c host.Command) func() { return e.begin(Activity{Command: c.Brief()}) }
	e.host.Waits = func(what string) func() {
		end := e.begin(Activity{Command: what})
		now := e.current()
		e.emit(Event{Type: "alive", Leaf: now.Leaf, Key: string(now.Key), Message: what})
		return end
	}
	return func() {
		e.host.Watch, e.host.Waits = nil, nil
		e.mu.Lock()
		defer e.mu.Unlock()
		e.listener = nil // a sign that is on its way comes too late
	}
}
