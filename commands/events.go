package commands

import (
	"encoding/json"
	"os"
	"sync"
	"time"

	"github.com/mattn/go-isatty"

	"golem/apply"
	"golem/plan"
)

// An eventWriter tells what happens as it happens: with --json as an event a line, the last one the report; on a
// terminal as lines that are drawn anew; anywhere else as a line of text for each event. With --quiet it tells only
// how the run ended.
type eventWriter struct {
	*app
	quiet   bool
	asJSON  bool
	seq     int
	asked   bool            // a person was asked, and an empty line follows the answer
	planned bool            // the plan was shown
	spaced  bool            // what happens stands apart from the plan
	logged  bool            // events stand there, a line each
	live    *live           // nil: not at a terminal
	yields  bool            // until the plan is shown, the terminal is a tried command's
	started map[string]bool // the leaves whose start was told
	lines   *plan.Printer   // of log; nil until something is told
	held    []byte          // lines of log that are written with the next

	mu      sync.Mutex
	at      apply.Doing // what the run is at
	applies bool        // a leaf has begun
}

func (a *app) newEventWriter(quiet, asJSON bool) *eventWriter {
	w := &eventWriter{app: a, quiet: quiet, asJSON: asJSON, started: map[string]bool{}}
	if !quiet && !asJSON && os.Getenv("TERM") != "dumb" && isatty.IsTerminal(a.out.Fd()) {
		w.live = newLive(a.out, a.printer(), func() (int, int) { return size(a.out) })
	}
	return w
}

// close leaves nothing on the screen but what was printed to stay.
func (w *eventWriter) close() {
	if w.live != nil {
		w.live.clear()
	}
}

func (w *eventWriter) line(v any) error {
	enc := json.NewEncoder(w.out)
	enc.SetEscapeHTML(false)
	return enc.Encode(v)
}

// tell is given to the engine. Output that fails must not stop a run.
func (w *eventWriter) tell(ev apply.Event) {
	w.mu.Lock()
	w.applies = w.applies || ev.Type == "leaf_started"
	w.mu.Unlock()
	switch {
	case w.asJSON:
		w.seq = ev.Seq
		_ = w.line(ev)
	case ev.Type == "recovered", ev.Type == "returned":
		w.close()
		_ = sentence(ev.Message)(w.printer())
		_ = w.printer().Printf("\n")
	case w.quiet:
	case w.live != nil:
		_ = w.space()
		w.live.event(ev)
	default:
		w.log(ev)
	}
}

// alive is given to the engine by commands that tell nothing else as it happens.
func (w *eventWriter) alive(ev apply.Event) {
	if ev.Type == "alive" {
		w.tell(ev)
	}
}

// log writes an event as a line of text, at once.
func (w *eventWriter) log(ev apply.Event) {
	// A leaf that has nothing to do, and the last wave, are told only if they fail.
	quiet := ev.Leaf == plan.WaveLeaf && ev.Glyphs == 0
	if ev.Type == "leaf_started" {
		w.started[ev.Leaf] = !quiet
	}
	over := ev.Type == "leaf_ended" && !w.started[ev.Leaf] && ev.Outcome == apply.Settled
	if text := eventText(ev); text != "" && !over && (!quiet || ev.Type != "leaf_started") {
		w.held = append(append(w.held, text...), '\n')
	}
	if len(w.held) == 0 || ev.More {
		return
	}
	_ = w.space()
	w.logged = w.planned
	if w.lines == nil {
		w.lines = w.printer()
	}
	_ = w.lines.Printf("%s", w.held)
	w.held = w.held[:0]
}

// space puts an empty line behind the plan, once.
func (w *eventWriter) space() error {
	if !w.planned || w.spaced || w.asked {
		return nil
	}
	w.spaced = true
	return w.printer().Printf("\n")
}

// watch is given to the engine, and called with what the run is at.
func (w *eventWriter) watch(d apply.Doing) {
	w.mu.Lock()
	w.at = d
	w.mu.Unlock()
	if w.live != nil && (!w.yields || w.planned) {
		_ = w.space() // what is drawn is drawn anew in its place
		w.live.doing(d)
	}
}

func (w *eventWriter) plan(p *plan.Plan) error {
	w.close()
	w.planned = true
	if w.asJSON {
		return nil
	}
	if w.quiet {
		p = p.Terse()
	}
	return p.Text(w.printer())
}

func (w *eventWriter) report(r *apply.Report) error {
	w.close()
	if w.asJSON {
		return plan.WriteJSONLine(w.out, reportLine{Seq: w.seq + 1, Time: time.Now().UTC().Format(time.RFC3339Nano), Report: r.ForJSON()})
	}
	if !r.Ran() {
		if r.Plan.Empty() && !w.quiet {
			return r.Plan.Text(w.printer())
		}
		return nil
	}
	err := w.space()
	if w.logged {
		err = w.printer().Printf("\n")
	}
	if err != nil {
		return err
	}
	return r.Text(w.printer())
}

// reportLine is the last event, with the fields that every event has.
type reportLine struct {
	Seq  int    `json:"seq"`
	Time string `json:"time"`
	Leaf string `json:"leaf"`
	Key  string `json:"key"`
	*apply.Report
}
