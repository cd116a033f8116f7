package display

import (
	"encoding/json"
	"os"
	"sync"
	"time"

	"github.com/mattn/go-isatty"

	"golem/apply"
	"golem/plan"
)

// A Run shows a run's events as they happen. With --json it writes an event a line, and the report last. On a
// terminal it redraws a line for each leaf. Anywhere else it writes a line of text for each event. With --quiet it
// shows only how the run ended.
type Run struct {
	Options
	Asked  bool // a person was asked, and an empty line follows the answer
	Yields bool // until the plan is shown, a tried command has the terminal

	seq     int
	yielded bool            // a live command has the terminal, also after the plan
	planned bool            // the plan was shown
	spaced  bool            // an empty line follows the plan
	logged  bool            // events were written, a line each
	live    *live           // nil: not at a terminal
	started map[string]bool // the leaves whose start was told
	lines   *plan.Printer   // of log; nil until something is told
	held    []byte          // lines of log that are written with the next

	mu      sync.Mutex
	at      apply.Activity // the current activity
	applies bool           // a leaf has begun
}

// Options say where and how a run is shown.
type Options struct {
	Out     *os.File
	Printer func() *plan.Printer // returns a printer for Out
	Warn    func(text string)    // writes a sentence to stderr
	Log     func(line string)    // where set, it gets the lines of events in place of Out
	Relay   func(apply.Doing)    // where set, it gets each activity
	Quiet   bool
	JSON    bool
}

// New returns the display of one run.
func New(o Options) *Run {
	w := &Run{Options: o, started: map[string]bool{}}
	if !o.Quiet && !o.JSON && os.Getenv("TERM") != "dumb" && isatty.IsTerminal(o.Out.Fd()) {
		w.live = newLive(o.Out, o.Printer(), func() (int, int) { return TerminalSize(o.Out) })
	}
	return w
}

// Yield leaves the terminal to a live command for the rest of the run: no line is redrawn, and no sign of life is given.
func (w *Run) Yield() {
	w.Close()
	w.mu.Lock()
	defer w.mu.Unlock()
	w.live, w.yielded = nil, true
}

// Close clears the live lines from the screen.
func (w *Run) Close() {
	if w.live != nil {
		w.live.clear()
	}
}

func (w *Run) line(v any) error {
	enc := json.NewEncoder(w.Out)
	enc.SetEscapeHTML(false)
	return enc.Encode(v)
}

// Event shows an event of the engine. Output that fails must not stop a run.
func (w *Run) Event(ev apply.Event) {
	w.mu.Lock()
	w.applies = w.applies || ev.Type == "leaf_started"
	w.mu.Unlock()
	switch {
	case w.JSON:
		w.seq = ev.Seq
		_ = w.line(ev)
	case ev.Type == "recovered", ev.Type == "returned":
		w.Close()
		_ = Sentence(ev.Message)(w.Printer())
		_ = w.Printer().Printf("\n")
	case w.Quiet, ev.Type == "alive" && w.Yields && (!w.planned || w.yielded):
	case w.live != nil:
		_ = w.space()
		w.live.event(ev)
	default:
		w.log(ev)
	}
}

// Alive shows only the signs of life, for commands that show no other event.
func (w *Run) Alive(ev apply.Event) {
	if ev.Type == "alive" {
		w.Event(ev)
	}
}

// log writes an event as a line of text, at once.
func (w *Run) log(ev apply.Event) {
	// A leaf that has nothing to do, and the last wave, are told only if they fail.
	quiet := ev.Leaf == plan.WaveLeaf && ev.Glyphs == 0
	if ev.Type == "leaf_started" {
		w.started[ev.Leaf] = !quiet
	}
	over := ev.Type == "leaf_ended" && !w.started[ev.Leaf] && ev.Outcome == apply.Settled
	if text := eventText(ev); text != "" && !over && (!quiet || ev.Type != "leaf_started") {
		if w.Log != nil {
			w.Log(text)
			return
		}
		w.held = append(append(w.held, text...), '\n')
	}
	if len(w.held) == 0 || ev.More {
		return
	}
	_ = w.space()
	w.logged = w.planned
	if w.lines == nil {
		w.lines = w.Printer()
	}
	_ = w.lines.Printf("%s", w.held)
	w.held = w.held[:0]
}

// space puts an empty line after the plan, once.
func (w *Run) space() error {
	if !w.planned || w.spaced || w.Asked {
		return nil
	}
	w.spaced = true
	return w.Printer().Printf("\n")
}

// Watch notes the run's current activity.
func (w *Run) Watch(d apply.Activity) {
	w.mu.Lock()
	w.at = d
	w.mu.Unlock()
	if w.Relay != nil {
		w.Relay(d)
	}
	if w.live != nil && (!w.Yields || w.planned) {
		_ = w.space() // the live lines are redrawn in place
		w.live.setActivity(d)
	}
}

// Plan prints the plan, unless the output is JSON.
func (w *Run) Plan(p *plan.Plan) error {
	w.Close()
	w.planned = true
	if w.JSON {
		return nil
	}
	if w.Quiet {
		p = p.Terse()
	}
	return p.Text(w.Printer())
}

// Report prints how the run ended.
func (w *Run) Report(r *apply.Report) error {
	w.Close()
	if w.JSON {
		return plan.WriteJSONLine(w.Out, ReportLine{Seq: w.seq + 1, Time: time.Now().UTC().Format(time.RFC3339Nano), Report: r.ForJSON()})
	}
	if !r.Ran() {
		if r.Plan.Empty() && !w.Quiet && !w.planned && r.Reboots == nil {
			return r.Plan.Text(w.Printer())
		}
		return nil
	}
	err := w.space()
	if w.logged {
		err = w.Printer().Printf("\n")
	}
	if err != nil {
		return err
	}
	return r.Text(w.Printer())
}

// ReportLine is the last event, with the fields that every event has.
type ReportLine struct {
	Seq  int    `json:"seq"`
	Time string `json:"time"`
	Leaf string `json:"leaf"`
	Key  string `json:"key"`
	*apply.Report
}
