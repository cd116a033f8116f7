package apply

import (
	"io"
	"strings"

	"golem/apply/output"
	"golem/reconcilers/host"
	"golem/state"
)

// An outputQueue holds the outputs of command glyphs until a journal write takes them. Those commands never run in
// parallel.
type outputQueue struct{ waiting []state.Output }

// flush queues the waiting outputs for w's next commit. The run needs its id only by then.
func (q *outputQueue) flush(w *journalWriter, run *state.Run) {
	for _, o := range q.waiting {
		w.enqueue(func(tx *state.Tx) error { return tx.AddOutput(run.ID, o) })
	}
	q.waiting = nil
}

// logOutput implements Host.Log. It shows a command's output, and queues the output's end for the journal. Of a
// command that belongs to no glyph, like apt-get, it only shows the last line as progress.
func (e *emitter) logOutput(c host.Command) (stdout, stderr io.Writer, ended func(error)) {
	secrets, leaf := &e.host.Secrets, e.currentActivity().Leaf
	recorder := &output.Recorder{
		// Only Redact hides the short lines of the command's own sensitive arguments.
		Redact:     func(text string) string { return secrets.Redact(secrets.RedactMessage(text, c.LogAs), c.LogAs) },
		OnLastLine: func(line string) { e.setLastLine(host.ShortenLine(strings.ReplaceAll(line, "\t", " "))) },
	}
	if e.host.Shows.All && c.LogAs != "" {
		recorder.OnLines = func(lines string) {
			e.emit(Event{Type: "output", Leaf: leaf, Key: string(c.LogAs), Description: c.Description, Message: lines})
		}
	}
	return recorder.NewStream(), recorder.NewStream(), func(err error) {
		text, isCut := recorder.Close()
		if text == "" || c.LogAs == "" {
			return
		}
		e.outputs.waiting = append(e.outputs.waiting, state.Output{
			Leaf: leaf, Key: c.LogAs, Description: secrets.Redact(c.Description), Command: secrets.RedactMessage(c.Brief(), c.LogAs),
			Failed: err != nil, Truncated: isCut, Text: text,
		})
	}
}

// setLastLine sets the LastLine of the innermost activity.
func (p *activityTracker) setLastLine(line string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if n := len(p.activities); n > 0 {
		p.activities[n-1].LastLine = line
		p.notifyChange()
	}
}
