package entry

import (
	"bytes"
	"regexp"
	"sync"
)

// A memo remembers what the last few texts say. Many edits of one file go from text to text,
// and each asks several times what the one before it and the one after it say. Texts are
// known by their bytes, of which it has its own; what they say is never changed by who reads
// it. Errors are not remembered, nor what very large texts say.
type memo[T any] struct {
	mu   sync.Mutex
	last []said[T] // the newest first
}

type said[T any] struct {
	text []byte
	says T
}

// maxTexts is how many texts a memo remembers, and maxMemo how many bytes they have together. An edit
// needs two: the text before it, and the one after.
const (
	maxTexts = 8
	maxMemo  = 8 << 20
)

// of reads a text, unless it is remembered.
func (m *memo[T]) of(text []byte, read func([]byte) (T, error)) (T, error) {
	m.mu.Lock()
	for _, s := range m.last {
		if bytes.Equal(s.text, text) {
			defer m.mu.Unlock()
			return s.says, nil
		}
	}
	m.mu.Unlock()
	says, err := read(text)
	if err == nil {
		m.remember(text, says)
	}
	return says, err
}

// remember notes what a text says.
func (m *memo[T]) remember(text []byte, says T) {
	if len(text) > maxMemo/2 {
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	keep, size := []said[T]{{append([]byte{}, text...), says}}, len(text)
	for _, s := range m.last {
		if size += len(s.text); size > maxMemo || len(keep) == maxTexts {
			break
		}
		keep = append(keep, s)
	}
	m.last = keep
}

// lazyRegexp compiles an expression at its first use.
func lazyRegexp(expression string) func() *regexp.Regexp {
	return sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(expression) })
}
