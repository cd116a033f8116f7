// Package output keeps the end of a program's output in bounded memory, and reports its lines as they come. All text
// that leaves the package is redacted.
package output

import (
	"bytes"
	"io"
	"strings"
	"sync"
	"time"

	"golem/internal/pattern"
)

const (
	// MaxKept is the number of bytes that Close returns at most.
	MaxKept = 64 << 10
	// A cut may split a secret, which the redactor then misses. So a tail has margin extra bytes, which are dropped
	// after the redaction.
	margin   = 8 << 10
	tailSize = MaxKept + margin
	// MaxStreamed limits the bytes for OnLines, because a slow connection queues them in memory.
	MaxStreamed = 4 << 20

	lastLineDelay = 100 * time.Millisecond
)

// A Recorder collects the streams of one program. Set its fields before the first write.
type Recorder struct {
	Redact func(string) string
	// OnLines, if set, gets whole lines as they come. After MaxStreamed bytes, it gets only the output's end, from Close.
	OnLines func(string)
	// OnLastLine, if set, gets the newest line, at most ten times a second.
	OnLastLine func(string)

	mu       sync.Mutex
	streams  []*stream
	kept     tail
	skipped  tail // the lines that OnLines did not get
	streamed int
	timer    *time.Timer // nil unless a call of OnLastLine is due
}

// A tail holds at least the last tailSize bytes that were added.
type tail struct {
	data  []byte
	isCut bool
}

func (t *tail) add(p []byte) {
	t.data = append(t.data, p...)
	if len(t.data) > 2*tailSize {
		t.data, t.isCut = append(t.data[:0], t.data[len(t.data)-tailSize:]...), true
	}
}

// addTail adds the bytes of next. If next was cut, the bytes before the cut go, too.
func (t *tail) addTail(next tail) {
	if next.isCut {
		t.data, t.isCut = t.data[:0], true
	}
	t.add(next.data)
}

// A stream holds back an unfinished line, so that neither a write's end nor the other stream splits a secret.
type stream struct {
	recorder *Recorder
	line     tail
}

// NewStream returns a writer for the program's stdout or stderr. Its writes never fail.
func (r *Recorder) NewStream() io.Writer {
	s := &stream{recorder: r}
	r.streams = append(r.streams, s)
	return s
}

// Write implements io.Writer.
func (s *stream) Write(p []byte) (int, error) {
	s.recorder.mu.Lock()
	defer s.recorder.mu.Unlock()
	end := bytes.LastIndexAny(p, "\r\n") + 1
	if end > 0 {
		s.line.add(p[:end])
		s.flush()
	}
	s.line.add(p[end:])
	return len(p), nil
}

// flush passes the finished lines to the recorder.
func (s *stream) flush() {
	r := s.recorder
	r.kept.addTail(s.line)
	if r.streamed >= MaxStreamed {
		r.skipped.addTail(s.line)
	} else if r.OnLines != nil {
		r.streamed += len(s.line.data)
		r.stream(s.line)
	}
	if r.OnLastLine != nil && r.timer == nil {
		r.timer = time.AfterFunc(lastLineDelay, r.sendLastLine)
	}
	s.line = tail{data: s.line.data[:0]}
}

func (r *Recorder) stream(lines tail) {
	if lines.isCut {
		r.OnLines("… (golem leaves out the middle of a very long output)\n")
	}
	r.OnLines(r.text(lines))
}

func (r *Recorder) sendLastLine() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.timer == nil {
		return // the program has ended
	}
	r.timer = nil
	data := bytes.TrimSpace(r.kept.data)
	start := bytes.LastIndexAny(data, "\r\n") + 1
	r.OnLastLine(strings.TrimSpace(r.text(tail{data[start:], start == 0 && r.kept.isCut})))
}

// colorOrErase matches the escape codes that set a colour or erase a line.
var colorOrErase = pattern.Of(`\x1b\[[0-9;]*[mK]`)

// text returns a tail as redacted UTF-8, with "\n" for each line ending, and without colours.
func (r *Recorder) text(t tail) string {
	text := r.Redact(colorOrErase().ReplaceAllLiteralString(string(t.data), ""))
	if t.isCut {
		text = text[min(margin, len(text)):]
	}
	text = strings.ReplaceAll(strings.ReplaceAll(text, "\r\n", "\n"), "\r", "\n")
	return strings.ToValidUTF8(text, "\uFFFD")
}

// Close returns the end of the output, and whether its beginning is missing. No callback runs afterwards.
func (r *Recorder) Close() (text string, isCut bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, s := range r.streams {
		if len(s.line.data) > 0 {
			s.line.add([]byte("\n"))
			s.flush()
		}
	}
	if len(r.skipped.data) > 0 {
		r.stream(r.skipped)
	}
	if r.timer != nil {
		r.timer.Stop()
		r.timer = nil
	}
	text = r.text(r.kept)
	excess := max(len(text)-MaxKept, 0)
	return strings.ToValidUTF8(text[excess:], ""), r.kept.isCut || excess > 0
}
