package syntax

import (
	"fmt"
	"reflect"
	"sort"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"

	"golem/internal/pattern"
)

// A shortSource is source in which a placeholder stands for each literal of the long templates.
type shortSource struct {
	src      []byte
	literals map[[2]int]*literal // by the bounds of the placeholder in src; restore deletes those that it finds
	anchors  []anchor            // the start of the source, and the end of each placeholder
	visited  map[any]bool        // the pointers that restore has followed
}

// An anchor is one place, in the short and in the original source. The two have the same bytes from there on.
type anchor struct{ short, original hcl.Pos }

// shorten replaces the literals in src with placeholders.
func shorten(src []byte, literals []*literal) *shortSource {
	s := &shortSource{literals: map[[2]int]*literal{}, anchors: []anchor{{hcl.InitialPos, hcl.InitialPos}}, visited: map[any]bool{}}
	for _, l := range literals {
		tokens, start := l.tokens, s.copyUpTo(src, l.tokens[0].Range.Start)
		at := start
		// Some errors point at a template's first token, so that token keeps a placeholder of its own.
		startsTemplate := start.Byte == 0 || s.src[start.Byte-1] != '}'
		if startsTemplate && len(tokens) > 1 {
			at = s.addPlaceholder("$${", at, tokens[0].Range.End)
		}
		text := "-\n" // a heredoc's marker must follow a newline
		if tokens[0].Type == hclsyntax.TokenQuotedLit {
			text = "-"
		}
		at = s.addPlaceholder(text, at, tokens[len(tokens)-1].Range.End)
		s.literals[[2]int{start.Byte, at.Byte}] = l
	}
	s.copyUpTo(src, hcl.Pos{Byte: len(src)})
	return s
}

// copyUpTo copies the original source from the last anchor to end, and returns end's position in the short source.
func (s *shortSource) copyUpTo(src []byte, end hcl.Pos) hcl.Pos {
	last := s.anchors[len(s.anchors)-1]
	s.src = append(s.src, src[last.original.Byte:end.Byte]...)
	return move(end, last.original, last.short)
}

// addPlaceholder appends text at the position at, and returns the position after it.
func (s *shortSource) addPlaceholder(text string, at, originalEnd hcl.Pos) hcl.Pos {
	s.src = append(s.src, text...)
	end := hcl.Pos{Byte: len(s.src), Line: at.Line, Column: at.Column + len(text)}
	if strings.HasSuffix(text, "\n") {
		end.Line, end.Column = at.Line+1, 1
	}
	s.anchors = append(s.anchors, anchor{end, originalEnd})
	return end
}

// move returns the new position of p, when the text that begins at from begins at to.
func move(p, from, to hcl.Pos) hcl.Pos {
	if p.Line == from.Line {
		p.Column += to.Column - from.Column
	}
	p.Line += to.Line - from.Line
	p.Byte += to.Byte - from.Byte
	return p
}

// restore gives a tree, passed as a pointer, and its diagnostics the literals and positions of the original source. It
// reports whether it found every placeholder.
func (s *shortSource) restore(tree any, diags hcl.Diagnostics) bool {
	s.restoreValue(reflect.ValueOf(tree))
	s.restoreValue(reflect.ValueOf(diags))
	for _, d := range diags {
		d.Detail = rangeInText().ReplaceAllStringFunc(d.Detail, s.originalRangeText)
	}
	return len(s.literals) == 0
}

// rangeInText matches the text of an hcl.Range after its file name, as in "The if directive at a.hcl:2,3-12".
var rangeInText = pattern.Of(`:\d+,\d+-\d+(,\d+)?`)

func (s *shortSource) originalRangeText(text string) string {
	var start, end hcl.Pos
	if _, err := fmt.Sscanf(text, ":%d,%d-%d,%d", &start.Line, &start.Column, &end.Line, &end.Column); err != nil {
		end = hcl.Pos{Line: start.Line, Column: end.Line} // a range in one line has three numbers
	}
	return hcl.Range{Start: s.originalPos(start), End: s.originalPos(end)}.String()
}

// restoreValue uses reflection, because hclsyntax has no way to visit the positions in a tree.
func (s *shortSource) restoreValue(v reflect.Value) {
	switch v.Kind() {
	case reflect.Pointer:
		s.restoreValue(v.Elem())
	case reflect.Interface:
		if !v.IsNil() {
			settable := reflect.New(v.Elem().Type()).Elem()
			settable.Set(v.Elem())
			s.restoreValue(settable)
			v.Set(settable)
		}
	case reflect.Slice, reflect.Map:
		if v.Type() != reflect.TypeFor[[]byte]() {
			for _, element := range v.Seq2() {
				s.restoreValue(element)
			}
		}
	case reflect.Struct:
		s.restoreStruct(v)
	}
}

func (s *shortSource) restoreStruct(v reflect.Value) {
	pointer := v.Addr().Interface()
	if s.visited[pointer] {
		return
	}
	s.visited[pointer] = true
	switch node := pointer.(type) {
	case *hclsyntax.Operation: // shared by all trees
		return
	case *hcl.Range:
		node.Start, node.End = s.originalPos(node.Start), s.originalPos(node.End)
		return
	case *hclsyntax.LiteralValueExpr:
		bounds := [2]int{node.SrcRange.Start.Byte, node.SrcRange.End.Byte}
		if l := s.literals[bounds]; l != nil {
			node.Val = cty.StringVal(strings.Join(l.texts, ""))
			node.SrcRange.Start, node.SrcRange.End = l.start, s.originalPos(node.SrcRange.End)
			delete(s.literals, bounds)
			return
		}
	}
	for i := range v.NumField() {
		if field := v.Field(i); field.CanSet() {
			s.restoreValue(field)
		}
	}
}

func (s *shortSource) originalPos(p hcl.Pos) hcl.Pos {
	after := sort.Search(len(s.anchors), func(i int) bool {
		at := s.anchors[i].short
		return at.Line > p.Line || (at.Line == p.Line && at.Column > p.Column)
	})
	a := s.anchors[max(0, after-1)] // an unset position is before the first anchor
	return move(p, a.short, a.original)
}
