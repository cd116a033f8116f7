package quickjson

import "strings"

// A Reader takes JSON apart that has no spaces, and whose fields stand in a known order. What it returns are parts of the
// JSON. They count only if Whole says so at the end.
type Reader struct {
	rest   []byte
	failed bool
}

// Read begins to read JSON.
func Read(text []byte) Reader { return Reader{rest: text} }

// Whole says whether everything was read, and was as expected.
func (r *Reader) Whole() bool { return !r.failed && len(r.rest) == 0 }

func (r *Reader) fail() { r.rest, r.failed = nil, true }

// Passes reads these very bytes, or nothing.
func (r *Reader) Passes(text string) bool {
	if len(r.rest) < len(text) || string(r.rest[:len(text)]) != text {
		return false
	}
	r.rest = r.rest[len(text):]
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
	negative := r.Passes("-")
	n, digits := uint64(0), 0
	for ; digits < len(r.rest) && r.rest[digits]-'0' <= 9; digits++ {
		n = 10*n + uint64(r.rest[digits]-'0')
	}
	if digits == 0 || digits > mostDigits || int64(n) < 0 || r.rest[0] == '0' && (digits > 1 || negative) {
		r.fail()
		return 0
	}
	if r.rest = r.rest[digits:]; negative {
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
	text := r.rest[:plainHead(r.rest)]
	r.rest = r.rest[len(text):]
	r.Must(`"`)
	return text
}

// Value reads any value whose numbers are whole, and returns it as it is written.
func (r *Reader) Value() []byte {
	const deepest = 64
	from := r.rest
	r.skip(deepest)
	return from[:len(from)-len(r.rest)]
}

// skip passes a value that may have so many levels.
func (r *Reader) skip(levels int) {
	switch {
	case levels == 0:
		r.fail()
	case r.Passes(`"`):
		r.skipText()
	case r.Passes("{}"), r.Passes("[]"), r.Passes("true"), r.Passes("false"), r.Passes("null"):
	case r.Passes("{"):
		for more := true; more; more = r.Passes(",") {
			r.Must(`"`)
			r.skipText()
			r.Must(":")
			r.skip(levels - 1)
		}
		r.Must("}")
	case r.Passes("["):
		for more := true; more; more = r.Passes(",") {
			r.skip(levels - 1)
		}
		r.Must("]")
	default:
		r.Number()
	}
}

// skipText passes the rest of a text, with its closing quote.
func (r *Reader) skipText() {
	for {
		r.rest = r.rest[plainHead(r.rest):]
		switch {
		case r.Passes(`"`):
			return
		case len(r.rest) > 0 && r.rest[0] >= 0x80:
			r.rest = r.rest[1:]
		case len(r.rest) > 1 && r.rest[0] == '\\' && strings.IndexByte(`ntr"\`, r.rest[1]) >= 0:
			r.rest = r.rest[2:]
		default:
			r.fail()
			return
		}
	}
}

// Usual says whether a Reader takes a text for one value. Then it is valid JSON without spaces.
func Usual(text []byte) bool {
	r := Read(text)
	r.Value()
	return r.Whole()
}
