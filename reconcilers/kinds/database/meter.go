package database

import (
	"golem/internal/phrases"
	"golem/reconcilers/host"
)

// meterStep is the number of bytes between two progress reports.
const meterStep = 100_000_000

// A meter counts the bytes that are written to it, and reports them as the run's progress.
type meter struct {
	h           *host.Host
	what        string
	done, total int64 // total is 0 if it is not known
	ended       func()
}

func (m *meter) Write(p []byte) (int, error) {
	before := m.done
	m.done += int64(len(p))
	if m.h.Waits == nil || m.done/meterStep == before/meterStep {
		return len(p), nil
	}
	text := m.what + ": " + phrases.BytesText(m.done/meterStep*meterStep)
	if m.total > 0 {
		text += " of " + phrases.BytesText(m.total)
	}
	m.end()
	m.ended = m.h.Waits(text)
	return len(p), nil
}

// end removes the current progress message.
func (m *meter) end() {
	if m.ended != nil {
		m.ended()
		m.ended = nil
	}
}
