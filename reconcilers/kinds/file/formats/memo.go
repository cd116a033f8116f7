package formats

import (
	"bytes"
	"cmp"
	"reflect"
	"regexp"
	"sync"
)

// A memo caches the parsed values of the last few texts, because each edit reads its input and its output several times,
// and its output is the next edit's input. It keeps a copy of each text as the key. Callers must not modify the values.
// Errors are not cached.
type memo[T any] struct {
	// limit replaces maxTexts if it is not 0. It is for values that are many times the size of their text.
	limit int

	mu   sync.Mutex
	last []parsedText[T] // the newest first
}

type parsedText[T any] struct {
	options any
	text    []byte
	value   T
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
	return m.with(nil, text, read)
}

// with is like of, for a function whose result also depends on options. The caller must not modify the options afterwards.
func (m *memo[T]) with(options any, text []byte, read func([]byte) (T, error)) (T, error) {
	m.mu.Lock()
	for _, s := range m.last {
		if bytes.Equal(s.text, text) && reflect.DeepEqual(s.options, options) {
			defer m.mu.Unlock()
			return s.value, nil
		}
	}
	m.mu.Unlock()
	value, err := read(text)
	if err == nil {
		m.remember(options, text, value)
	}
	return value, err
}

// remember caches the parsed value of text, and evicts the oldest entries beyond the limits.
func (m *memo[T]) remember(options any, text []byte, value T) {
	m.mu.Lock()
	defer m.mu.Unlock()
	keep, size := []parsedText[T]{{options, append([]byte{}, text...), value}}, len(text)
	for _, s := range m.last {
		if size += len(s.text); (size > maxMemo && len(keep) >= minTexts) || len(keep) == cmp.Or(m.limit, maxTexts) {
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
