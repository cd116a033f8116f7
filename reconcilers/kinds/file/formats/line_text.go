package formats

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

// placed adds a position to a *PlaceError that has none.
func placed(text []byte, offset int, err error) error {
	if p, ok := errors.AsType[*PlaceError](err); ok && p.Line == 0 {
		return at(text, offset, "%s", p.Why)
	}
	return err
}

// ofValue marks a *PlaceError as caused by the desired value.
func ofValue(err error) error {
	if p, ok := errors.AsType[*PlaceError](err); ok {
		p.Value = true
	}
	return err
}

// onOneLine refuses a value that does not fit on a line.
func onOneLine(raw string) (string, error) {
	switch {
	case strings.ContainsAny(raw, "\r\n"):
		return "", refuse("a value of this format is one line, and this one holds a line break")
	case strings.Contains(raw, "\x00"):
		return "", refuse("a value of this format is text, and this one holds a NUL byte")
	}
	return raw, nil
}

func refuse(format string, args ...any) error { return &PlaceError{Why: fmt.Sprintf(format, args...)} }

func quote(s string) string { return strconv.Quote(s) }

// isControl reports whether c is an ASCII control character other than a tab.
func isControl(c rune) bool { return (c < ' ' && c != '\t') || c == 0x7f }

const alphanumeric = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"

// bom is UTF-8's byte order mark.
const bom = "\xef\xbb\xbf"

// textStart returns the offset after the byte order mark, or 0.
func textStart(text []byte) int {
	if bytes.HasPrefix(text, []byte(bom)) {
		return len(bom)
	}
	return 0
}

// lineEnd returns the end of the line at the given offset, without and with its line ending.
func lineEnd(text []byte, from int) (content, end int) {
	content, end = len(text), len(text)
	if i := bytes.IndexByte(text[from:], '\n'); i >= 0 {
		content, end = from+i, from+i+1
	}
	if content > from && text[content-1] == '\r' {
		content--
	}
	return content, end
}

// ending returns the line ending that text uses near an offset: "\n" or "\r\n".
func ending(text []byte, at int) string {
	i := bytes.LastIndexByte(text[:at], '\n')
	if i < 0 {
		i = bytes.IndexByte(text, '\n')
	}
	if i > 0 && text[i-1] == '\r' {
		return "\r\n"
	}
	return "\n"
}

// skipBlank steps over spaces and tabs.
func skipBlank(text []byte, from, to int) int {
	for from < to && (text[from] == ' ' || text[from] == '\t') {
		from++
	}
	return from
}

// trimBlank steps back over spaces and tabs.
func trimBlank(text []byte, from, to int) int {
	for to > from && (text[to-1] == ' ' || text[to-1] == '\t') {
		to--
	}
	return to
}

// scalar converts a string, number or boolean to text. yes and no are the words for true and false.
func scalar(value any, yes, no string) (string, error) {
	switch v := value.(type) {
	case string:
		return v, nil
	case json.Number:
		return v.String(), nil
	case bool:
		if v {
			return yes, nil
		}
		return no, nil
	case nil:
		return "", refuse("null cannot be written in this format")
	case []any:
		return "", refuse("a list cannot be written as one value in this format; declare each as a member")
	}
	return "", refuse("a map cannot be written as one value in this format; declare its keys one by one")
}

// Check implements Checker.
func (d *lineFormat) Check(w Wish) (attr, why string) {
	_, err := d.aim(w)
	switch {
	case err != nil:
		return "key", sentence(err)
	case d.refusesMember(w):
		return "member", sentence(refuse("%s", d.lone))
	case w.Absent:
		return "", ""
	}
	if _, list := w.Value.([]any); list && d.lone != "" {
		return "value", sentence(refuse("a list cannot be written as one value in this format; join what is in it to one text"))
	}
	return wrong(w, d.fits(w))
}

// wrong converts an error about w's value to the results of Checker.Check.
func wrong(w Wish, err error) (attr, why string) {
	switch {
	case err == nil:
		return "", ""
	case w.Member:
		return "member", sentence(err)
	}
	return "value", sentence(err)
}

// sentence capitalizes an error's text, and adds a full stop.
func sentence(err error) string {
	text := err.Error()
	first, n := utf8.DecodeRuneInString(text)
	return string(unicode.ToUpper(first)) + text[n:] + "."
}
