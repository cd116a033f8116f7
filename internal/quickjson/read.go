package quickjson

import "strings"

// A Reader parses compact JSON whose fields are in a known order. It returns slices of the input. The results are valid
// only if Whole returns true at the end.
type Reader struct {
	text   []byte
	offset int
	failed bool
}

// Read returns a Reader for text.
func Read(text []byte) Reader { return Reader{text: text} }

// Whole reports whether the entire input was read without an error.
func (r *Reader) Whole() bool { return !r.failed && r.offset == len(r.text) }

func (r *Reader) fail() { r.offset, r.failed = len(r.text), true }

// peek returns the next byte; 0 at the end.
func (r *Reader) peek() byte {
	if r.offset < len(r.text) {
		return r.text[r.offset]
	}
	return 0
}

// Passes consumes text if the input continues with it, and reports whether it did.
func (r *Reader) Passes(text string) bool {
	if rest := r.text[r.offset:]; len(rest) < len(text) || string(rest[:len(text)]) != text {
		return false
	}
	r.offset += len(text)
	return true
}

// Must consumes text, or marks the Reader as failed.
func (r *Reader) Must(text string) {
	if !r.Passes(text) {
		r.fail()
	}
}

// Number reads an integer.
func (r *Reader) Number() int64 {
	const mostDigits = 19 // always fits in a uint64
	negative := r.acceptByte('-')
	n, digits, rest := uint64(0), 0, r.text[r.offset:]
	for ; digits < len(rest) && rest[digits]-'0' <= 9; digits++ {
		n = 10*n + uint64(rest[digits]-'0')
	}
	hasLeadingZero := digits > 0 && rest[0] == '0' && (digits > 1 || negative)
	overflows := digits > mostDigits || int64(n) < 0
	if digits == 0 || overflows || hasLeadingZero {
		r.fail()
		return 0
	}
	if r.offset += digits; negative {
		return -int64(n)
	}
	return int64(n)
}

// Field reads a field written by AppendField. It returns 0 if the field is absent.
func (r *Reader) Field(name string) int64 {
	if !r.Passes(name) {
		return 0
	}
	return r.Number()
}

// Text reads an ASCII string without escapes.
func (r *Reader) Text() []byte {
	r.Must(`"`)
	text := r.text[r.offset : r.offset+safePrefixLen(r.text[r.offset:])]
	r.offset += len(text)
	r.Must(`"`)
	return text
}

// Value reads one value and returns its raw JSON. It fails on non-integers, rare escapes and very deep nesting.
func (r *Reader) Value() []byte {
	const deepest = 64
	from := r.offset
	r.skipValue(deepest)
	return r.text[from:r.offset]
}

// skipValue skips a value that is nested at most levels deep.
func (r *Reader) skipValue(levels int) {
	switch {
	case levels == 0:
		r.fail()
	case r.acceptByte('"'):
		r.skipText()
	case r.acceptByte('{'):
		r.skipMembers('}', levels-1)
	case r.acceptByte('['):
		r.skipMembers(']', levels-1)
	case r.peek() <= '9':
		r.Number()
	case !r.Passes("true") && !r.Passes("false"):
		r.Must("null")
	}
}

// skipMembers skips the rest of an object or array, including the closing bracket.
func (r *Reader) skipMembers(closing byte, levels int) {
	for first := true; !r.acceptByte(closing) && !r.failed; first = false {
		if !first {
			r.expectByte(',')
		}
		if closing == '}' {
			r.expectByte('"')
			r.skipText()
			r.expectByte(':')
		}
		r.skipValue(levels)
	}
}

func (r *Reader) acceptByte(c byte) bool {
	if r.peek() != c {
		return false
	}
	r.offset++
	return true
}

func (r *Reader) expectByte(c byte) {
	if !r.acceptByte(c) {
		r.fail()
	}
}

// skipText skips the rest of a string, including the closing quote.
func (r *Reader) skipText() {
	for {
		r.offset += safePrefixLen(r.text[r.offset:])
		if r.acceptByte('"') {
			return
		}
		if r.peek() < 0x80 && !(r.acceptByte('\\') && strings.IndexByte(`ntr"\`, r.peek()) >= 0) {
			r.fail()
			return
		}
		r.offset++
	}
}

// Usual reports whether a Reader accepts text as one value. If so, text is valid, compact JSON.
func Usual(text []byte) bool {
	r := Read(text)
	r.Value()
	return r.Whole()
}
