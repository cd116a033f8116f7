// Package vartext changes and merges the clear text of variable files, and keeps their comments. It knows no keys and no disk.
package vartext

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"

	"golem/internal/hcltext"
	"golem/scrolls"
)

// A Text is a variable file in HCL or JSON, divided by variable.
type Text struct {
	IsJSON    bool
	variables []variable
	end       string // the comments after the last variable
}

// A variable is one assignment, with the comments around it. Its texts are as they were written.
type variable struct {
	name    string
	above   string // the comments and empty lines since the previous variable
	head    string // the name and the equals sign, or the colon
	literal string // the value; empty if the file does not have the variable
	beside  string // the rest of the last line, without the newline
	value   cty.Value
	rival   *variable // after a conflict, the other side's version
}

// Parse divides the text of the named file. No error shows the text.
func Parse(name string, src []byte) (*Text, error) {
	if len(src) == 0 {
		return &Text{IsJSON: strings.HasSuffix(name, ".json")}, nil
	}
	file, err := scrolls.ParseVariableFile(name, src)
	if err != nil {
		return nil, err
	}
	t := &Text{IsJSON: file.IsJSON}
	if !t.IsJSON {
		t.divideHCL(file)
	} else if t.divideJSON(file) != nil { // the decoder's error may quote a secret
		return nil, fmt.Errorf("read variables %s: it is not valid JSON", name)
	}
	for _, attr := range file.Attrs {
		t.variables[t.index(attr.Name)].value, _ = attr.Expr.Value(nil) // ParseVariableFile has checked the values
	}
	return t, nil
}

func (t *Text) divideHCL(file *scrolls.VariableFile) {
	src, at := string(file.Text), 0
	for i, attr := range file.Attrs {
		start, valueStart, end, next := attr.Range.Start.Byte, attr.Expr.Range().Start.Byte, attr.Range.End.Byte, len(src)
		if i+1 < len(file.Attrs) {
			next = file.Attrs[i+1].Range.Start.Byte
		}
		beside := restOfLine(src[end:next])
		t.variables = append(t.variables, variable{
			name: attr.Name, above: src[at:start], head: src[start:valueStart], literal: src[valueStart:end], beside: beside,
		})
		at = min(end+len(beside)+1, len(src))
	}
	t.end = endLine(src[at:])
}

// restOfLine returns the spaces and comments in text up to the first newline that is not within /* */.
func restOfLine(text string) string {
	tokens, _ := hclsyntax.LexConfig([]byte(text), "", hcl.InitialPos) // the text has been parsed before
	for _, token := range tokens {
		if bytes.HasSuffix(token.Bytes, []byte("\n")) {
			return text[:token.Range.End.Byte-1]
		}
	}
	return text
}

// endLine adds a newline, unless text is empty or has one at its end.
func endLine(text string) string {
	if text == "" || strings.HasSuffix(text, "\n") {
		return text
	}
	return text + "\n"
}

// divideJSON does not use file.Attrs, which lacks the member "//" that HCL takes for a comment.
func (t *Text) divideJSON(file *scrolls.VariableFile) error {
	decoder := json.NewDecoder(bytes.NewReader(file.Text))
	if _, err := decoder.Token(); err != nil {
		return err
	}
	for decoder.More() {
		key, err := decoder.Token()
		if err != nil {
			return err
		}
		var literal json.RawMessage
		if err := decoder.Decode(&literal); err != nil {
			return err
		}
		name := fmt.Sprint(key)
		t.variables = append(t.variables, variable{name: name, head: quoteJSON(name) + ": ", literal: string(literal)})
	}
	return nil
}

func quoteJSON(text string) string {
	quoted, _ := json.Marshal(text) // a string always has an encoding
	return string(quoted)
}

func (t *Text) index(name string) int {
	return slices.IndexFunc(t.variables, func(v variable) bool { return v.name == name })
}

// find returns the named variable, or one without any text.
func (t *Text) find(name string) variable {
	if at := t.index(name); at >= 0 {
		return t.variables[at]
	}
	return variable{name: name}
}

// Set gives the named variable a literal text, and reports whether that is a change. A new variable goes to the end.
// The text must be scrolls.Spellable.
func (t *Text) Set(name, text string) (isChanged bool) {
	head, literal := name+" = ", hcltext.Quote(text)
	if t.IsJSON {
		head, literal = quoteJSON(name)+": ", quoteJSON(text)
	}
	if t.index(name) < 0 {
		t.variables, t.end = append(t.variables, variable{name: name, above: t.end, head: head}), ""
	}
	v, value := &t.variables[t.index(name)], cty.StringVal(text)
	if v.value.RawEquals(value) {
		return false
	}
	v.literal, v.value = literal, value
	return true
}

// Bytes returns the file's text, with LF line endings. A conflict stands between git's marks.
func (t *Text) Bytes() []byte {
	var b strings.Builder
	for i, v := range t.variables {
		isLast := i == len(t.variables)-1
		if v.rival == nil {
			b.WriteString(v.above + t.assignment(v, isLast))
			continue
		}
		b.WriteString(endLine(v.above) + oursMark + t.assignment(v, isLast) + middleMark + t.assignment(*v.rival, isLast) + theirsMark)
	}
	if t.IsJSON {
		return []byte("{\n" + b.String() + "}\n")
	}
	return []byte(b.String() + t.end)
}

// assignment returns the lines of v, without the comments above it.
func (t *Text) assignment(v variable, isLast bool) string {
	switch {
	case v.literal == "":
		return ""
	case t.IsJSON && isLast:
		return "  " + v.head + v.literal + "\n"
	case t.IsJSON:
		return "  " + v.head + v.literal + ",\n"
	case strings.HasPrefix(v.literal, "<<"): // a heredoc's end marker must be alone on its line
		return v.head + v.literal + "\n" + endLine(strings.TrimSpace(v.beside))
	}
	return v.head + v.literal + v.beside + "\n"
}
