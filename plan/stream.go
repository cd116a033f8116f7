package plan

import (
	"bufio"
	"cmp"
	"encoding/json"
	"errors"
	"io"
	"sync"

	jsonv2 "github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"
	jsonv1 "github.com/go-json-experiment/json/v1"
)

// A plan's JSON is written and read piece by piece. encoding/json would hold all of its text, several times over.

// pieceSize is how many bytes are written at once.
const pieceSize = 64 << 10

// streamOptions give the JSON of encoding/json, with < and > as they are, and numbers with all their digits.
var streamOptions = sync.OnceValue(func() jsonv2.Options {
	return jsonv2.JoinOptions(
		jsonv1.DefaultOptionsV1(), jsontext.EscapeForHTML(false),
		jsonv1.ReportErrorsWithLegacySemantics(false), // which reads all of the text first
		jsonv2.WithMarshalers(jsonv2.MarshalToFunc(writeNumber)), jsonv2.WithUnmarshalers(jsonv2.UnmarshalFromFunc(readNumber)),
	)
})

func writeNumber(enc *jsontext.Encoder, n json.Number) error {
	return enc.WriteValue(jsontext.Value(cmp.Or(n, "0")))
}

func readNumber(dec *jsontext.Decoder, into *any) error {
	if dec.PeekKind() != '0' {
		return errors.ErrUnsupported // the library reads it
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

// writeStream writes a value, and a text behind it.
func writeStream(w io.Writer, v any, behind string, layout ...jsonv2.Options) error {
	out := bufio.NewWriterSize(w, pieceSize)
	wrong := jsonv2.MarshalWrite(out, v, streamOptions(), jsonv2.JoinOptions(layout...))
	_, err := out.WriteString(behind) // it fails as the first write that failed
	if err = cmp.Or(err, wrong); err != nil {
		return err
	}
	return out.Flush()
}

// readStream reads the one value that r has.
func readStream(r io.Reader, into any) error {
	return jsonv2.UnmarshalRead(r, into, streamOptions())
}

// A skipped stands for a value that is not kept.
type skipped struct{ there bool }

func (s *skipped) UnmarshalJSONFrom(dec *jsontext.Decoder) error {
	s.there = dec.PeekKind() != 'n'
	return dec.SkipValue()
}

// A lineReader reads one line of any length, without its end. It is an error if the end is missing.
type lineReader struct {
	from   *bufio.Reader
	piece  []byte
	length int64 // so far, with the end
	ended  bool
}

func (l *lineReader) Read(into []byte) (int, error) {
	for len(l.piece) == 0 {
		if l.ended {
			return 0, io.EOF
		}
		piece, err := l.from.ReadSlice('\n')
		l.length += int64(len(piece))
		switch {
		case err == nil:
			l.piece, l.ended = piece[:len(piece)-1], true
		case errors.Is(err, bufio.ErrBufferFull):
			l.piece = piece
		case errors.Is(err, io.EOF):
			return 0, io.ErrUnexpectedEOF
		default:
			return 0, err
		}
	}
	n := copy(into, l.piece)
	l.piece = l.piece[n:]
	return n, nil
}
