package plan

import (
	"bufio"
	"cmp"
	"encoding/json"
	"encoding/json/jsontext"
	jsonv2 "encoding/json/v2"
	"errors"
	"io"
	"sync"
)

// writeBufferSize is the buffer size for streaming JSON. Streaming avoids encoding/json's copies of the whole text.
const writeBufferSize = 64 << 10

// streamOptions match encoding/json, except that < and > are not escaped and numbers keep their full precision.
var streamOptions = sync.OnceValue(func() jsonv2.Options {
	return jsonv2.JoinOptions(
		json.DefaultOptionsV1(), jsontext.EscapeForHTML(false),
		json.ReportErrorsWithLegacySemantics(false), // the legacy mode would buffer the whole input
		jsonv2.WithMarshalers(jsonv2.MarshalToFunc(writeNumber)), jsonv2.WithUnmarshalers(jsonv2.UnmarshalFromFunc(readNumber)),
	)
})

func writeNumber(enc *jsontext.Encoder, n json.Number) error {
	return enc.WriteValue(jsontext.Value(cmp.Or(n, "0")))
}

func readNumber(dec *jsontext.Decoder, into *any) error {
	if dec.PeekKind() != '0' {
		return errors.ErrUnsupported // fall back to the default decoding
	}
	text, err := dec.ReadValue()
	*into = json.Number(text)
	return err
}

// WriteJSON writes a value as indented JSON.
func WriteJSON(w io.Writer, v any) error {
	return writeStream(w, v, "\n", jsontext.WithIndent("  "))
}

// WriteJSONLine writes a value as one line of JSON.
func WriteJSONLine(w io.Writer, v any) error { return writeStream(w, v, "\n") }

func writeStream(w io.Writer, v any, suffix string, layout ...jsonv2.Options) error {
	out := bufio.NewWriterSize(w, writeBufferSize)
	marshalErr := jsonv2.MarshalWrite(out, v, streamOptions(), jsonv2.JoinOptions(layout...))
	_, err := out.WriteString(suffix) // bufio returns the error of any earlier write
	if err = cmp.Or(err, marshalErr); err != nil {
		return err
	}
	return out.Flush()
}

func readStream(r io.Reader, into any) error {
	return jsonv2.UnmarshalRead(r, into, streamOptions())
}

// A skippedValue discards a JSON value, and records only whether it was present and non-null.
type skippedValue struct{ isPresent bool }

func (s *skippedValue) UnmarshalJSONFrom(dec *jsontext.Decoder) error {
	s.isPresent = dec.PeekKind() != 'n'
	return dec.SkipValue()
}

// A lineReader reads one line of any length, without its newline. A missing newline is an error.
type lineReader struct {
	source     *bufio.Reader
	buffered   []byte
	length     int64 // bytes consumed so far, including the newline
	sawNewline bool
}

func (l *lineReader) Read(into []byte) (int, error) {
	for len(l.buffered) == 0 {
		if l.sawNewline {
			return 0, io.EOF
		}
		piece, err := l.source.ReadSlice('\n')
		l.length += int64(len(piece))
		switch {
		case err == nil:
			l.buffered, l.sawNewline = piece[:len(piece)-1], true
		case errors.Is(err, bufio.ErrBufferFull):
			l.buffered = piece
		case errors.Is(err, io.EOF):
			return 0, io.ErrUnexpectedEOF
		default:
			return 0, err
		}
	}
	n := copy(into, l.buffered)
	l.buffered = l.buffered[n:]
	return n, nil
}
