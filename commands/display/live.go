package display

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/mattn/go-runewidth"

	"golem/apply"
	"golem/plan"
	"golem/state"
)

const (
	redrawInterval   = 100 * time.Millisecond
	maxLiveLines     = 12
	maxLeafNameWidth = 24 // columns
)

// ClearBelow erases the cursor's line and everything below it. It erases downwards from the second column, because tmux
// treats an erase from the top left corner as clearing the screen, and would save each frame in its scrollback.
const ClearBelow = "\r\x1b[K\x1b[C\x1b[J\r"

// A liveView shows a run's progress on a terminal, with one line for each of the most recent leaves.
//
// Between frames, the cursor stays at the start of the first line. So ClearBelow erases the whole frame even after a
// resize has rewrapped it. The cursor is never hidden, because golem may be killed before it could restore it.
type liveView struct {
	// writeMu is held while writing to the terminal. It is separate from mu, so that a suspended terminal (Ctrl-S) does
	// not block the run. Lock writeMu before mu.
	writeMu    sync.Mutex
	frame      string // the text that is currently on the screen
	frameWidth int    // the terminal's width when frame was drawn

	mu           sync.Mutex
	out          io.Writer
	style        *plan.Printer
	terminalSize func() (columns, rows int)
	now          func() time.Time

	leaves   []*liveLeaf
	byName   map[string]*liveLeaf
	activity apply.Activity
	stop     chan struct{}
}

type liveLeaf struct {
	name        string
	done, total int
	outcome     state.Outcome // "" until the leaf has ended
	failed      bool
	attempt     int    // attempt number of the current activity
	batchSize   int    // number of glyphs that are being applied together
	waiting     string // the leaf's wait after its changes, shown while another open leaf has the activity
	startedAt   time.Time
	elapsed     time.Duration
}

func newLiveView(out io.Writer, style *plan.Printer, size func() (int, int)) *liveView {
	return &liveView{out: out, style: style, terminalSize: size, now: time.Now, byName: map[string]*liveLeaf{}}
}

// handleEvent updates a leaf's progress. Only the redraw goroutine draws, so that events stay cheap.
func (v *liveView) handleEvent(ev apply.Event) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.startRedrawing()
	l := v.byName[ev.Leaf]
	if ev.Type == "leaf_started" {
		l = &liveLeaf{name: ev.Leaf, total: ev.Glyphs, startedAt: v.now()}
		v.byName[ev.Leaf], v.leaves = l, append(v.leaves, l)
	}
	if l == nil {
		return // the event belongs to no started leaf; a leaf with nothing to do never starts
	}
	l.waiting = ""
	switch ev.Type {
	case "alive":
		if l.done >= l.total {
			l.waiting = ev.Message
		}
	case "enacting":
		l.attempt, l.batchSize = 1, ev.Glyphs
	case "checking", "triggered":
		l.attempt = 1
	case "enacted":
		l.done++
	case "retrying":
		l.attempt, l.waiting = ev.Attempt+1, fmt.Sprintf("attempt %d", ev.Attempt+1)
	case "undone":
		l.done, l.failed, l.outcome, l.waiting = 0, false, "", "undone "+ev.Message
	case "failed":
		l.failed = true
	case "leaf_ended":
		l.outcome, l.elapsed = plan.ShownOutcome(ev.Outcome, ev.UndoComplete), v.now().Sub(l.startedAt)
	}
}

func (v *liveView) setActivity(d apply.Activity) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.activity = d
	v.startRedrawing()
}

// startRedrawing starts the goroutine that redraws the view, unless it is running. The caller must hold mu.
func (v *liveView) startRedrawing() {
	if v.stop != nil {
		return
	}
	stop := make(chan struct{})
	v.stop = stop
	go Repeat(redrawInterval, stop, func() { v.draw(stop) })
}

// clear stops redrawing and erases the view. The next event or activity restarts it.
func (v *liveView) clear() {
	v.mu.Lock()
	if v.stop != nil {
		close(v.stop)
		v.stop = nil
	}
	v.mu.Unlock()
	v.writeMu.Lock()
	defer v.writeMu.Unlock()
	if v.frame != "" {
		_, _ = io.WriteString(v.out, ClearBelow)
		v.frame = ""
	}
}

// draw writes the frame if it has changed. Write errors are ignored, because they must not stop a run.
func (v *liveView) draw(stop chan struct{}) {
	v.writeMu.Lock()
	defer v.writeMu.Unlock()
	v.mu.Lock()
	cleared := v.stop != stop
	columns, rows := v.terminalSize()
	lines := v.renderLines(columns, rows)
	v.mu.Unlock()
	if cleared {
		return
	}
	frame := strings.Join(lines, "\r\n")
	if frame == v.frame && columns == v.frameWidth {
		return
	}
	v.frame, v.frameWidth = frame, columns
	frame = ClearBelow + frame
	if n := len(lines) - 1; n > 0 {
		frame += fmt.Sprintf("\x1b[%dA", n)
	}
	_, _ = io.WriteString(v.out, frame+"\r")
}

// renderLines returns the lines to show, each narrower than the screen.
func (v *liveView) renderLines(columns, rows int) []string {
	room := min(max(rows-1, 1), maxLiveLines)
	leaves := v.leaves
	current := v.byName[v.activity.Leaf]
	isOutsideLeaf := current == nil && !v.activity.Since.IsZero()
	if isOutsideLeaf {
		room-- // an activity outside any leaf needs its own line
	}
	showsOutput := v.activity.LastLine != "" && room > 2
	if showsOutput {
		room--
	}
	var hidden []*liveLeaf
	if len(leaves) > room {
		cut := len(leaves) - max(room-1, 0)
		hidden, leaves = leaves[:cut], leaves[cut:]
	}
	width := 0
	for _, l := range leaves {
		width = max(width, runewidth.StringWidth(plan.LeafName(l.name)))
	}
	width = min(width, maxLeafNameWidth, columns/3)
	var lines []string
	if len(hidden) > 0 && len(lines) < room {
		lines = append(lines, v.renderLine(columns, "·", hiddenLeavesText(hidden)))
	}
	for _, l := range leaves {
		mark, text := v.renderLeaf(l, width, l == current)
		lines = append(lines, v.renderLine(columns, mark, text))
	}
	if isOutsideLeaf {
		lines = append(lines, v.renderLine(columns, "▸", strings.TrimLeft(formatElapsed(v.now().Sub(v.activity.Since))+"  ", " ")+v.activityText(&liveLeaf{})))
	}
	if showsOutput {
		lines = append(lines, v.renderLine(columns, " ", "| "+v.activity.LastLine))
	}
	return lines
}

// renderLine prefixes text with a coloured status symbol, and truncates it to the terminal's width.
func (v *liveView) renderLine(columns int, mark, text string) string {
	text = runewidth.Truncate(plan.Printable(text), max(columns-3, 1), "…")
	switch mark {
	case "✓":
		mark = v.style.Good(mark)
	case "✗":
		mark = v.style.Bad(mark)
	case "▸":
		mark = v.style.Bold(mark)
	}
	return strings.TrimRight(mark+" "+text, " ")
}

// hiddenLeavesText summarizes the leaves that do not fit on the screen.
func hiddenLeavesText(leaves []*liveLeaf) string {
	bad, open := 0, 0
	for _, l := range leaves {
		if l.failed || (l.outcome != "" && l.outcome != apply.Settled) {
			bad++
		} else if l.outcome == "" {
			open++
		}
	}
	text := plan.Count(len(leaves), "leaf", "leaves") + " before"
	if bad > 0 {
		text += fmt.Sprintf(", %d of them failed", bad)
	}
	if open > 0 {
		text += fmt.Sprintf(", %d not finished", open)
	}
	return text
}

func (v *liveView) renderLeaf(l *liveLeaf, width int, current bool) (mark, text string) {
	parts := []string{runewidth.FillRight(runewidth.Truncate(plan.LeafName(l.name), width, "…"), width)}
	if l.total > 0 {
		parts = append(parts, fmt.Sprintf("%d of %d", min(l.done, l.total), l.total))
	}
	switch {
	case l.outcome == apply.Settled && !l.failed:
		mark = "✓"
	case l.outcome == apply.Skipped:
		mark = "·"
	case l.outcome != "", l.failed:
		mark = "✗"
	default:
		mark = "▸"
	}
	if l.outcome != "" && mark != "✓" {
		parts = append(parts, plan.Ended(l.outcome))
	}
	if current {
		parts = append(parts, formatElapsed(v.now().Sub(v.activity.Since)), v.activityText(l))
	} else if l.outcome != "" {
		parts = append(parts, formatElapsed(l.elapsed))
	} else {
		parts = append(parts, l.waiting)
	}
	parts = slices.DeleteFunc(parts, func(s string) bool { return s == "" })
	return mark, strings.Join(parts, "  ")
}

func (v *liveView) activityText(l *liveLeaf) string {
	text := v.activity.Text()
	if v.activity.Command == "" && v.activity.What == "" && l.batchSize > 1 {
		text += fmt.Sprintf(" and %d more", l.batchSize-1)
	}
	if l.attempt > 1 {
		text = fmt.Sprintf("attempt %d: %s", l.attempt, text)
	}
	return text
}

// formatElapsed formats d in whole seconds, or as "" if it is less than a second.
func formatElapsed(d time.Duration) string {
	if d < time.Second {
		return ""
	}
	return d.Truncate(time.Second).String()
}
