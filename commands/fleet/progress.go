package fleet

import (
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/mattn/go-runewidth"

	"golem/commands/display"
	"golem/plan"
)

const (
	maxProgressLines = 16
	maxHostNameWidth = 24 // columns
)

// A progressView shows one status line per host on a terminal, redrawn in place. On any other output it only writes log
// lines. As in package display, the cursor stays at the start of the first line.
type progressView struct {
	screen     Screen
	isTerminal bool
	isEnabled  bool // the output is text, and not quiet

	writeMu   sync.Mutex // held while writing, and by pause(); lock writeMu before mu
	frame     string     // the text that is currently on the screen
	hasLogged bool       // at least one log line was written

	mu     sync.Mutex
	lines  []*progressLine
	byHost map[*Host]*progressLine
	done   chan struct{} // closed to end the drawing; nil while nothing is drawn
}

type progressLine struct {
	name, text string
	mark       string // "" while the host is waiting
	since      time.Time
}

// The status symbols of a progressLine.
const (
	markRunning = "▸"
	markDone    = "✓"
	markFailed  = "✗"
)

func newProgressView(f *Fleet) *progressView {
	b := &progressView{screen: f.Screen, isEnabled: !f.Command.Quiet && f.Command.Format == Text}
	b.isTerminal = b.isEnabled && os.Getenv("TERM") != "dumb" && isTerminal(f.Screen.Out)
	b.start(f.hosts)
	return b
}

func (b *progressView) isDrawing() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.done != nil
}

// start begins drawing the status lines of the given hosts, if the output is a terminal.
func (b *progressView) start(hosts []*hostRun) {
	if !b.isTerminal {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.lines, b.byHost, b.done = nil, map[*Host]*progressLine{}, make(chan struct{})
	for _, h := range hosts {
		b.byHost[h.Host] = &progressLine{name: plan.Printable(h.Name), text: "waiting"}
		b.lines = append(b.lines, b.byHost[h.Host])
	}
	go display.Repeat(activityInterval, b.done, b.draw)
}

// stop ends the redrawing, and erases the status lines.
func (b *progressView) stop() {
	b.mu.Lock()
	if b.done != nil {
		close(b.done)
		b.done = nil
	}
	b.mu.Unlock()
	b.pause(func() {})
}

// pause erases the status lines, and runs the callback with exclusive use of the terminal.
func (b *progressView) pause(do func()) {
	b.writeMu.Lock()
	defer b.writeMu.Unlock()
	if b.frame != "" {
		_, _ = io.WriteString(b.screen.Out, display.ClearBelow)
		b.frame = ""
	}
	do()
}

// log writes a line. Write errors are ignored, because they must not stop a run.
func (b *progressView) log(line string) {
	b.pause(func() {
		b.hasLogged = true
		_, _ = io.WriteString(b.screen.Out, line+"\n")
	})
}

// reportActivity shows a host's activity in its status line, or else in the log.
func (b *progressView) reportActivity(h *Host, activity string) {
	b.setActivity(h, activity)
	if b.isEnabled && !b.isDrawing() {
		b.log(plan.Printable(h.Name + ": " + activity))
	}
}

// outputSeparator stands between an activity and the last line of its command's output.
const outputSeparator = " | "

func (b *progressView) setActivity(h *Host, activity string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if l := b.byHost[h]; l != nil && activity != "" && activity != l.text {
		was, _, _ := strings.Cut(l.text, outputSeparator)
		if is, _, _ := strings.Cut(activity, outputSeparator); is != was {
			l.since = time.Now()
		}
		l.mark, l.text = markRunning, activity
	}
}

// setFinished updates a host's line once its planning, apply or other command has ended.
func (b *progressView) setFinished(h *hostRun) {
	mark, text := markDone, "done"
	switch {
	case len(h.health.worse) > 0:
		mark, text = markFailed, "worse"
	case h.hasTarget(func(t *target) bool { return t.rollbackOutcome != nil }):
		mark, text = markFailed, "rolled back"
	case h.hasFailed():
		mark, text = markFailed, "failed"
	case h.hasPendingPlan():
		text = "planned"
	case h.wasSkipped():
		mark, text = "", "waiting"
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if l := b.byHost[h.Host]; l != nil {
		l.mark, l.text = mark, text
	}
}

func (b *progressView) draw() {
	b.writeMu.Lock()
	defer b.writeMu.Unlock()
	b.mu.Lock()
	columns, rows := display.TerminalSize(b.screen.Out)
	lines, stopped := b.renderLines(b.screen.Printer(), columns, rows, time.Now()), b.done == nil
	b.mu.Unlock()
	frame := strings.Join(lines, "\r\n")
	if stopped || frame == b.frame {
		return
	}
	b.frame = frame
	if n := len(lines) - 1; n > 0 {
		frame += fmt.Sprintf("\x1b[%dA", n)
	}
	_, _ = io.WriteString(b.screen.Out, display.ClearBelow+frame+"\r")
}

// renderLines returns the status lines, each narrower than the screen. If there are too many hosts, it shows a line of
// totals and only the running hosts.
func (b *progressView) renderLines(style *plan.Printer, columns, rows int, now time.Time) []string {
	room, shown := min(max(rows-1, 1), maxProgressLines), b.lines
	fit := func(text string) string { return runewidth.Truncate(text, max(columns-3, 1), "…") }
	var lines []string
	if len(shown) > room {
		count := map[string]int{}
		for _, l := range shown {
			count[l.mark]++
		}
		lines = append(lines, "· "+fit(fmt.Sprintf("%d done, %d failed, %d at work, %d waiting", count[markDone], count[markFailed], count[markRunning], count[""])))
		shown = slices.DeleteFunc(slices.Clone(shown), func(l *progressLine) bool { return l.mark != markRunning })
		shown = shown[:min(len(shown), room-1)]
	}
	width := 0
	for _, l := range shown {
		width = max(width, min(runewidth.StringWidth(l.name), maxHostNameWidth, columns/3))
	}
	marks := map[string]string{"": "·", markRunning: style.Bold(markRunning), markDone: style.Good(markDone), markFailed: style.Bad(markFailed)}
	for _, l := range shown {
		text := runewidth.FillRight(runewidth.Truncate(l.name, width, "…"), width) + "  "
		if took := now.Sub(l.since); l.mark == markRunning && took >= time.Second {
			text += took.Truncate(time.Second).String() + "  "
		}
		lines = append(lines, marks[l.mark]+" "+fit(text+plan.Printable(l.text)))
	}
	return lines
}
