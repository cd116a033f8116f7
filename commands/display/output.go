package display

import (
	"cmp"
	"io"
	"strings"

	"golem/apply"
	"golem/plan"
)

// OutputLines splits a program's output into escaped lines.
func OutputLines(text string) []string { return plan.Lines(strings.ReplaceAll(text, "\t", "    "), 0) }

// showOutput shows the lines of an "output" event. Each has a prefix, so that none can pass for a line of golem's own.
func (w *Run) showOutput(ev apply.Event) {
	prefix := plan.LeafName(cmp.Or(ev.Leaf, ev.Key)) + ": "
	var lines []string
	if title := prefix + plan.Printable(cmp.Or(ev.Description, ev.Key)); title != w.outputTitle {
		lines, w.outputTitle = append(lines, title), title
	}
	for _, line := range OutputLines(ev.Message) {
		lines = append(lines, prefix+"| "+line)
	}
	if w.Log != nil {
		for _, line := range lines {
			w.Log(line)
		}
		return
	}
	_ = w.writeSeparator()
	w.hasLogged = w.planShown
	text := strings.Join(lines, "\n") + "\n"
	if w.live != nil {
		w.live.printAbove(text)
	} else {
		_, _ = io.WriteString(w.Out, text)
	}
}

// printAbove writes text in place of the frame. The next frame appears below the text.
func (v *liveView) printAbove(text string) {
	v.writeMu.Lock()
	defer v.writeMu.Unlock()
	_, _ = io.WriteString(v.out, ClearBelow+text)
	v.frame = ""
}
