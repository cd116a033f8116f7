package display

import (
	"cmp"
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
	drawEvery    = 100 * time.Millisecond
	maxLiveLines = 12
	maxLeafName  = 24 // columns
)

// ClearBelow clears the cursor's line and all below it. It clears those from the second column: from the screen's top left corner,
// tmux would take that for clearing the screen, and keep each frame in its scrollback.
const ClearBelow = "\r\x1b[K\x1b[C\x1b[J\r"

// A live shows a run on a terminal while it lasts: a line for each leaf, or for the last ones if there are many.
//
// The cursor rests at the beginning of the first line. Terminals that fold lines when they become narrower take it
// along, so clearing everything after it clears all that was drawn. The cursor is never hidden, as golem may be killed.
type live struct {
	// writing is held while the screen is written, so that a halted terminal (Ctrl-S) does not hold up the run.
	// It is taken before mu.
	writing sync.Mutex
	frame   string // the text on the screen; "" for nothing
	width   int    // that it was drawn for

	mu    sync.Mutex
	out   io.Writer
	style *plan.Printer
	size  func() (columns, rows int)
	now   func() time.Time

	leaves []*liveLeaf
	byName map[string]*liveLeaf
	at     apply.Activity
	stop   chan struct{}
}

// A liveLeaf is one leaf's line.
type liveLeaf struct {
	name        string
	done, total int
	outcome     state.Outcome // "" while it runs
	failed      bool
	attempt     int // of the current activity
	together    int // glyphs that are being enacted together
	began       time.Time
	took        time.Duration
}

func newLive(out io.Writer, style *plan.Printer, size func() (int, int)) *live {
	return &live{out: out, style: style, size: size, now: time.Now, byName: map[string]*liveLeaf{}}
}

// event notes an event. The next tick draws it, so ten thousand events cost ten thousand additions.
func (v *live) event(ev apply.Event) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.tick()
	l := v.byName[ev.Leaf]
	if ev.Type == "leaf_started" {
		l = &liveLeaf{name: ev.Leaf, total: ev.Glyphs, began: v.now()}
		v.byName[ev.Leaf], v.leaves = l, append(v.leaves, l)
	}
	if l == nil {
		return // of a leaf that has nothing to do
	}
	switch ev.Type {
	case "enacting":
		l.attempt, l.together = 1, ev.Glyphs
	case "checking", "triggered":
		l.attempt = 1
	case "enacted":
		l.done++
	case "retrying":
		l.attempt = ev.Attempt + 1
	case "failed":
		l.failed = true
	case "leaf_ended":
		l.outcome, l.took = plan.ShownOutcome(ev.Outcome, ev.UndoComplete), v.now().Sub(l.began)
	}
}

// setActivity notes the run's current activity.
func (v *live) setActivity(d apply.Activity) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.at = d
	v.tick()
}

// tick starts to draw the screen at regular times, if nothing does yet.
func (v *live) tick() {
	if v.stop != nil {
		return
	}
	stop := make(chan struct{})
	v.stop = stop
	go func() {
		ticker := time.NewTicker(drawEvery)
		defer ticker.Stop()
		for {
			select {
			case <-stop:
				return
			case <-ticker.C:
				v.draw(stop)
			}
		}
	}()
}

// clear takes the lines off the screen. The next event draws them again.
func (v *live) clear() {
	v.mu.Lock()
	if v.stop != nil {
		close(v.stop)
		v.stop = nil
	}
	v.mu.Unlock()
	v.writing.Lock()
	defer v.writing.Unlock()
	if v.frame != "" {
		_, _ = io.WriteString(v.out, ClearBelow)
		v.frame = ""
	}
}

// draw writes the lines if they differ from those on the screen. A screen that fails must not stop a run.
func (v *live) draw(stop chan struct{}) {
	v.writing.Lock()
	defer v.writing.Unlock()
	v.mu.Lock()
	cleared := v.stop != stop
	columns, rows := v.size()
	lines := v.lines(columns, rows)
	v.mu.Unlock()
	if cleared {
		return
	}
	frame := strings.Join(lines, "\r\n")
	if frame == v.frame && columns == v.width {
		return
	}
	v.frame, v.width = frame, columns
	frame = ClearBelow + frame
	if n := len(lines) - 1; n > 0 {
		frame += fmt.Sprintf("\x1b[%dA", n)
	}
	_, _ = io.WriteString(v.out, frame+"\r")
}

// lines returns the lines to show, each narrower than the screen.
func (v *live) lines(columns, rows int) []string {
	room := min(max(rows-1, 1), maxLiveLines)
	leaves := v.leaves
	current := v.byName[v.at.Leaf]
	loose := current == nil && !v.at.Since.IsZero()
	if loose {
		room-- // a line of its own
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
	width = min(width, maxLeafName, columns/3)
	var lines []string
	if len(hidden) > 0 && len(lines) < room {
		lines = append(lines, v.line(columns, "·", before(hidden)))
	}
	for _, l := range leaves {
		mark, text := v.leaf(l, width, l == current)
		lines = append(lines, v.line(columns, mark, text))
	}
	if loose {
		lines = append(lines, v.line(columns, "▸", strings.TrimLeft(length(v.now().Sub(v.at.Since))+"  ", " ")+v.activity(&liveLeaf{})))
	}
	return lines
}

// line puts a mark before a text, and cuts it to the screen.
func (v *live) line(columns int, mark, text string) string {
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

// before counts the leaves for which there is no room.
func before(leaves []*liveLeaf) string {
	bad := 0
	for _, l := range leaves {
		if l.failed || l.outcome != "" && l.outcome != apply.Settled {
			bad++
		}
	}
	text := plan.Count(len(leaves), "leaf", "leaves") + " before"
	if bad > 0 {
		text += fmt.Sprintf(", %d of them failed", bad)
	}
	return text
}

// leaf is a leaf's mark and line.
func (v *live) leaf(l *liveLeaf, width int, current bool) (mark, text string) {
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
		parts = append(parts, length(v.now().Sub(v.at.Since)), v.activity(l))
	} else if l.outcome != "" {
		parts = append(parts, length(l.took))
	}
	parts = slices.DeleteFunc(parts, func(s string) bool { return s == "" })
	return mark, strings.Join(parts, "  ")
}

// activity describes the current activity in a few words.
func (v *live) activity(l *liveLeaf) string {
	text := apply.About(string(v.at.Key), cmp.Or(v.at.Command, v.at.What))
	if v.at.Command == "" && v.at.What == "" && l.together > 1 {
		text += fmt.Sprintf(" and %d more", l.together-1)
	}
	if l.attempt > 1 {
		text = fmt.Sprintf("attempt %d: %s", l.attempt, text)
	}
	return text
}

// length writes a length of time; "" for less than a second.
func length(d time.Duration) string {
	if d < time.Second {
		return ""
	}
	return d.Truncate(time.Second).String()
}
