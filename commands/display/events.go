package display

import (
	"encoding/json"
	"os"
	"sync"
	"time"

	"golang.org/x/term"

	"golem/apply"
	"golem/plan"
)

// A Run shows a run's events as they happen: as JSON lines with --json, as a live view on a terminal, and otherwise as
// log lines. With --quiet, text output omits the progress events.
type Run struct {
	Options
	WasPrompted    bool // the user was prompted, which already printed a blank line
	SharesTerminal bool // golem try's child process owns the terminal until the plan is shown

	lastSeq          int
	terminalReleased bool // ReleaseTerminal was called
	planShown        bool
	separatorWritten bool            // the blank line after the plan was written
	hasLogged        bool            // log lines were written after the plan
	live             *liveView       // nil unless the output is a terminal
	startedLeaves    map[string]bool // the leaves whose start was logged
	outputTitle      string          // the command whose output was shown last
	logPrinter       *plan.Printer   // created on first use
	logBuffer        []byte          // log lines that are not written yet

	mu         sync.Mutex
	activity   apply.Activity
	isApplying bool // the first leaf has started
}

// Options configures where and how a run is shown.
type Options struct {
	Out        *os.File
	Printer    func() *plan.Printer // returns a printer for Out
	Warn       func(text string)    // writes a sentence to stderr
	Log        func(line string)    // if set, receives the log lines instead of Out
	OnActivity func(apply.Activity) // if set, receives every progress update passed to SetActivity
	Quiet      bool
	JSON       bool
	// OmitPlan prints the report without the plan before it. A run that cannot begin has only its plan to show.
	OmitPlan bool
	// FollowsPlan is set if the controller of --on has shown the plan.
	FollowsPlan bool
}

// New returns the display of one run.
func New(o Options) *Run {
	w := &Run{Options: o, startedLeaves: map[string]bool{}}
	if !o.Quiet && !o.JSON && os.Getenv("TERM") != "dumb" && term.IsTerminal(int(o.Out.Fd())) {
		w.live = newLiveView(o.Out, o.Printer(), func() (int, int) { return TerminalSize(o.Out) })
	}
	return w
}

// ReleaseTerminal turns off the live view and the "alive" messages, so that the child process of golem try --live has
// the terminal for the rest of the run.
func (w *Run) ReleaseTerminal() {
	w.Close()
	w.mu.Lock()
	defer w.mu.Unlock()
	w.live, w.terminalReleased = nil, true
}

// Close erases the live progress view, if there is one. The Run remains usable.
func (w *Run) Close() {
	if w.live != nil {
		w.live.clear()
	}
}

func (w *Run) writeJSONLine(v any) error {
	enc := json.NewEncoder(w.Out)
	enc.SetEscapeHTML(false)
	return enc.Encode(v)
}

// ShowEvent shows one event. Write errors are ignored, because they must not stop a run.
func (w *Run) ShowEvent(ev apply.Event) {
	w.mu.Lock()
	w.isApplying = w.isApplying || ev.Type == "leaf_started"
	w.mu.Unlock()
	if ev.Type == "enacting" && w.live == nil {
		w.outputTitle = eventText(ev) // the log names a described command already
	}
	switch {
	case w.JSON:
		w.lastSeq = ev.Seq
		_ = w.writeJSONLine(ev)
	case ev.Type == "recovered", ev.Type == "returned":
		w.Close()
		_ = SentencePrinter(ev.Message)(w.Printer())
		_ = w.Printer().Printf("\n")
	case w.Quiet, ev.Type == "alive" && w.SharesTerminal && (!w.planShown || w.terminalReleased):
	case ev.Type == "output":
		w.showOutput(ev)
	case w.live != nil:
		_ = w.writeSeparator()
		w.live.handleEvent(ev)
	default:
		w.logEvent(ev)
	}
}

// ShowHeartbeat is like ShowEvent, but shows only the "alive" events, which report that a long step is still running.
func (w *Run) ShowHeartbeat(ev apply.Event) {
	if ev.Type == "alive" {
		w.ShowEvent(ev)
	}
}

// logEvent writes an event as a line of text. It buffers the line if more events follow immediately.
func (w *Run) logEvent(ev apply.Event) {
	// Do not log the start or the successful end of a leaf with nothing to do. The cleanup phase (plan.WaveLeaf) counts
	// as such a leaf if it has no glyphs.
	quiet := ev.Leaf == plan.WaveLeaf && ev.Glyphs == 0
	if ev.Type == "leaf_started" {
		w.startedLeaves[ev.Leaf] = !quiet
	}
	isSilentEnd := ev.Type == "leaf_ended" && !w.startedLeaves[ev.Leaf] && ev.Outcome == apply.Settled
	isSilentStart := quiet && ev.Type == "leaf_started"
	if text := eventText(ev); text != "" && !isSilentEnd && !isSilentStart {
		if w.Log != nil {
			w.Log(text)
			return
		}
		w.logBuffer = append(append(w.logBuffer, text...), '\n')
	}
	if len(w.logBuffer) == 0 || ev.More {
		return
	}
	_ = w.writeSeparator()
	w.hasLogged = w.planShown
	if w.logPrinter == nil {
		w.logPrinter = w.Printer()
	}
	_ = w.logPrinter.Printf("%s", w.logBuffer)
	w.logBuffer = w.logBuffer[:0]
}

// writeSeparator writes a blank line after the plan, once.
func (w *Run) writeSeparator() error {
	if !w.planShown || w.separatorWritten || w.WasPrompted {
		return nil
	}
	w.separatorWritten = true
	return w.Printer().Printf("\n")
}

// SetActivity records the run's current activity, and shows it in the live view.
func (w *Run) SetActivity(d apply.Activity) {
	w.mu.Lock()
	w.activity = d
	w.mu.Unlock()
	if w.OnActivity != nil {
		w.OnActivity(d)
	}
	if w.live != nil && (!w.SharesTerminal || w.planShown) {
		_ = w.writeSeparator() // must come before the first frame, since frames are redrawn in place
		w.live.setActivity(d)
	}
}

// ShowPlan prints the plan, unless the output is JSON.
func (w *Run) ShowPlan(p *plan.Plan) error {
	w.Close()
	w.planShown = true
	if w.JSON || w.OmitPlan {
		return nil
	}
	if w.Quiet {
		p = p.Terse()
	}
	return p.Text(w.Printer())
}

// MarkPlanShown notes that the caller has printed the plan, so that ShowReport does not print an empty one again.
func (w *Run) MarkPlanShown() { w.planShown = true }

// ShowReport prints how the run ended.
func (w *Run) ShowReport(r *apply.Report) error {
	w.Close()
	if w.JSON {
		return plan.WriteJSONLine(w.Out, ReportLine{Seq: w.lastSeq + 1, Time: time.Now().UTC().Format(time.RFC3339Nano), Report: r.ForJSON()})
	}
	if !r.Ran() {
		hasNothingToDo := r.Plan.Empty() && r.Reboots == nil
		isPlanDue := hasNothingToDo && !w.Quiet && !w.planShown
		if isPlanDue || w.OmitPlan {
			if err := r.Plan.Text(w.Printer()); err != nil {
				return err
			}
		}
		if text := r.BrokenText(w.Printer()); text != "" {
			return w.Printer().Printf("%s", text)
		}
		return nil
	}
	err := w.writeSeparator()
	if w.hasLogged {
		err = w.Printer().Printf("\n")
	}
	if err != nil {
		return err
	}
	if hasPlan := w.FollowsPlan || (w.planShown && !w.OmitPlan); hasPlan && !w.Printer().IsVerbose() {
		r = withoutRepeats(r)
	}
	return r.Text(w.Printer())
}

// ReportLine is the last line of JSON output: the report, plus the fields that every event has.
type ReportLine struct {
	Seq  int    `json:"seq"`
	Time string `json:"time"`
	Leaf string `json:"leaf"`
	Key  string `json:"key"`
	*apply.Report
}
