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

	"golem/commands/internal/display"
	"golem/plan"
)

const (
	maxBoardLines = 16
	maxBoardName  = 24 // columns
)

// A board shows a line for each host at a terminal, and redraws them in place. Anywhere else it only writes the log.
// As with a run's own live lines, the cursor rests at the beginning of the first one.
type board struct {
	screen   Screen
	terminal bool

	writing sync.Mutex // held while the screen is written or lent; taken before mu
	frame   string     // what stands on the screen
	logged  bool       // log has written a line

	mu     sync.Mutex
	lines  []*boardLine
	byHost map[*Host]*boardLine
	done   chan struct{} // closed to end the drawing; nil while nothing is drawn
}

// A boardLine is one host's.
type boardLine struct {
	name, text string
	mark       string // "" while it waits
	since      time.Time
}

// The marks of a line.
const (
	markWorks  = "▸"
	markDone   = "✓"
	markFailed = "✗"
)

func newBoard(f *Fleet) *board {
	b := &board{screen: f.Screen}
	b.terminal = !f.Command.Quiet && f.Command.Format == Text && os.Getenv("TERM") != "dumb" && isTerminal(f.Screen.Out)
	b.start(f.parts)
	return b
}

// shown reports whether lines are drawn now.
func (b *board) shown() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.done != nil
}

// start begins to draw lines for some hosts.
func (b *board) start(parts []*part) {
	if !b.terminal {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.lines, b.byHost, b.done = nil, map[*Host]*boardLine{}, make(chan struct{})
	for _, p := range parts {
		b.byHost[p.Host] = &boardLine{name: plan.Printable(p.Name), text: "waiting"}
		b.lines = append(b.lines, b.byHost[p.Host])
	}
	go func(done chan struct{}) {
		ticker := time.NewTicker(activityEvery)
		defer ticker.Stop()
		for {
			select {
			case <-done:
				return
			case <-ticker.C:
				b.draw()
			}
		}
	}(b.done)
}

// stop takes the lines off the screen.
func (b *board) stop() {
	b.mu.Lock()
	if b.done != nil {
		close(b.done)
		b.done = nil
	}
	b.mu.Unlock()
	b.pause(func() {})
}

// pause lends the screen to do.
func (b *board) pause(do func()) {
	b.writing.Lock()
	defer b.writing.Unlock()
	if b.frame != "" {
		_, _ = io.WriteString(b.screen.Out, display.ClearBelow)
		b.frame = ""
	}
	do()
}

// log writes a line. Output that fails must not stop a run.
func (b *board) log(line string) {
	b.pause(func() {
		b.logged = true
		_, _ = io.WriteString(b.screen.Out, line+"\n")
	})
}

// set notes what a host is doing.
func (b *board) set(h *Host, activity string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if l := b.byHost[h]; l != nil && activity != "" && activity != l.text {
		l.mark, l.text, l.since = markWorks, activity, time.Now()
	}
}

// end notes that a host's turn is over.
func (b *board) end(p *part) {
	mark, text := markDone, "done"
	switch {
	case p.undo != nil:
		mark, text = markFailed, "rolled back"
	case p.failed():
		mark, text = markFailed, "failed"
	case p.held():
		text = "planned"
	case p.skipped():
		mark, text = "", "waiting"
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if l := b.byHost[p.Host]; l != nil {
		l.mark, l.text = mark, text
	}
}

func (b *board) draw() {
	b.writing.Lock()
	defer b.writing.Unlock()
	b.mu.Lock()
	columns, rows := display.TerminalSize(b.screen.Out)
	lines, stopped := b.layOut(b.screen.Printer(), columns, rows, time.Now()), b.done == nil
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

// layOut returns the lines, none as wide as the screen. If there are too many hosts, those that work have lines, and one
// line counts all.
func (b *board) layOut(style *plan.Printer, columns, rows int, now time.Time) []string {
	room, shown := min(max(rows-1, 1), maxBoardLines), b.lines
	fit := func(text string) string { return runewidth.Truncate(text, max(columns-3, 1), "…") }
	var lines []string
	if len(shown) > room {
		count := map[string]int{}
		for _, l := range shown {
			count[l.mark]++
		}
		lines = append(lines, "· "+fit(fmt.Sprintf("%d done, %d failed, %d at work, %d waiting", count[markDone], count[markFailed], count[markWorks], count[""])))
		shown = slices.DeleteFunc(slices.Clone(shown), func(l *boardLine) bool { return l.mark != markWorks })
		shown = shown[:min(len(shown), room-1)]
	}
	width := 0
	for _, l := range shown {
		width = max(width, min(runewidth.StringWidth(l.name), maxBoardName, columns/3))
	}
	marks := map[string]string{"": "·", markWorks: style.Bold(markWorks), markDone: style.Good(markDone), markFailed: style.Bad(markFailed)}
	for _, l := range shown {
		text := runewidth.FillRight(runewidth.Truncate(l.name, width, "…"), width) + "  "
		if took := now.Sub(l.since); l.mark == markWorks && took >= time.Second {
			text += took.Truncate(time.Second).String() + "  "
		}
		lines = append(lines, marks[l.mark]+" "+fit(text+plan.Printable(l.text)))
	}
	return lines
}
