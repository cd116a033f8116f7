package quickjson

import "strings"

// A Reader takes JSON apart that has no spaces, and whose fields stand in a known order. What it returns are parts of the
// JSON. They count only if Whole says so at the end.
type Reader struct {
	text   []byte
	at     int
	failed bool
}

// Read begins to read JSON.
func Read(text []byte) Reader { return Reader{text: text} }

// Whole says whether everything was read, and was as expected.
func (r *Reader) Whole() bool { return !r.failed && r.at == len(r.text) }

func (r *Reader) fail() { r.at, r.failed = len(r.text), true }

// peek returns the next byte; 0 at the end.
func (r *Reader) peek() byte {
	if r.at < len(r.text) {
		return r.text[r.at]
	}
	return 0
}

// Passes reads these very bytes, or nothing.
func (r *Reader) Passes(text string) bool {
	if rest := r.text[r.at:]; len(rest) < len(text) || string(rest[:len(text)]) != text {
		return false
	}
	r.at += len(text)
	return true
}

// Must reads these very bytes, or fails.
func (r *Reader) Must(text string) {
	if !r.Passes(text) {
		r.fail()
	}
}

// Number reads a whole number.
func (r *Reader) Number() int64 {
	const mostDigits = 19 // which a uint64 always holds
	negative := r.sign('-')
	n, digits, rest := uint64(0), 0, r.text[r.at:]
	for ; digits < len(rest) && rest[digits]-'0' <= 9; digits++ {
		n = 10*n + uint64(rest[digits]-'0')
	}
	if digits == 0 || digits > mostDigits || int64(n) < 0 || rest[0] == '0' && (digits > 1 || negative) {
		r.fail()
		return 0
	}
	if r.at += digits; negative {
		return -int64(n)
	}
	return int64(n)
}

// Field reads what AppendField writes.
func (r *Reader) Field(name string) int64 {
	if !r.Passes(name) {
		return 0
	}
	return r.Number()
}

// Text reads a text of ASCII without escapes.
func (r *Reader) Text() []byte {
	r.Must(`"`)
	text := r.text[r.at : r.at+plainHead(r.text[r.at:])]
	r.at += len(text)
	r.Must(`"`)
	return text
}

// Value reads any value whose numbers are whole, and returns it as it is written.
func (r *Reader) Value() []byte {
	const deepest = 64
	from := r.at
	r.skip(deepest)
	return r.text[from:r.at]
}

// skip passes a value that may have so many levels.
func (r *Reader) skip(levels int) {
	switch {
	case levels == 0:
		r.fail()
	case r.sign('"'):
		r.skipText()
	case r.sign('{'):
		r.skipMembers('}', levels-1)
	case r.sign('['):
		r.skipMembers(']', levels-1)
	case r.peek() <= '9':
		r.Number()
	case !r.Passes("true") && !r.Passes("false"):
		r.Must("null")
	}
}

// skipMembers passes the rest of an object or a list, with its closing bracket.
func (r *Reader) skipMembers(closing byte, levels int) {
	for first := true; !r.sign(closing) && !r.failed; first = false {
		if !first {
			r.mustSign(',')
		}
		if closing == '}' {
			r.mustSign('"')
			r.skipText()
			r.mustSign(':')
		}
		r.skip(levels)
	}
}

// sign is Passes, and mustSign is Must, for one byte.
func (r *Reader) sign(c byte) bool {
	if r.peek() != c {
		return false
	}
	r.at++
	return true
}

func (r *Reader) mustSign(c byte) {
	if !r.sign(c) {
		r.fail()
	}
}

// skipText passes the rest of a text, with its closing quote.
func (r *Reader) skipText() {
	for {
		r.at += plainHead(r.text[r.at:])
		if r.sign('"') {
			return
		}
		if r.peek() < 0x80 && !(r.sign('\\') && strings.IndexByte(`ntr"\`, r.peek()) >= 0) {
			r.fail()
			return
		}
		r.at++
	}
}

// Usual says whether a Reader takes a text for one value. Then it is valid JSON without spaces.
func Usual(text []byte) bool {
	r := Read(text)
	r.Value()
	return r.Whole()
}
