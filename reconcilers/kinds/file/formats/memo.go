package formats

import (
	"bytes"
	"regexp"
	"sync"
)

// A memo caches the parsed values of the last few texts, because each edit parses its input and its output several
// times. It keeps a copy of each text as the key. Callers must not modify the values. Errors are not cached.
type memo[T any] struct {
	mu   sync.Mutex
	last []parsedText[T] // the newest first
}

type parsedText[T any] struct {
	text  []byte
	value T
}

// maxTexts and maxMemo limit the number and the total size of cached texts. minTexts stay whatever their size, since one
// edit needs its input and its output.
const (
	minTexts = 2
	maxTexts = 8
	maxMemo  = 8 << 20
)

// of returns the cached value for text, or else calls read and caches the result.
func (m *memo[T]) of(text []byte, read func([]byte) (T, error)) (T, error) {
	m.mu.Lock()
	for _, s := range m.last {
		if bytes.Equal(s.text, text) {
			defer m.mu.Unlock()
			return s.value, nil
		}
	}
	m.mu.Unlock()
	value, err := read(text)
	if err == nil {
		m.remember(text, value)
	}
	return value, err
}

// remember caches the parsed value of text, and evicts the oldest entries beyond the limits.
func (m *memo[T]) remember(text []byte, value T) {
	m.mu.Lock()
	defer m.mu.Unlock()
	keep, size := []parsedText[T]{{append([]byte{}, text...), value}}, len(text)
	for _, s := range m.last {
		if size += len(s.text); (size > maxMemo && len(keep) >= minTexts) || len(keep) == maxTexts {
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
