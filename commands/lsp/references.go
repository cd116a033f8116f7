package lsp

import (
	"cmp"
	"context"
	"maps"
	"net/url"
	"slices"
	"strings"

	"github.com/hashicorp/hcl-lang/lang"
	"github.com/hashicorp/hcl/v2"

	"golem/internal/pattern"
)

var (
	// referenceBefore matches the part of a reference that ends at the cursor, like `scroll.web["a"].ur`.
	referenceBefore = pattern.Of(`(?:[\pL\d_-]+(?:\[[^\]\n]*\])?\.)*[\pL\d_-]*$`)
	wordAfter       = pattern.Of(`^[\pL\d_-]*`)
	instanceKey     = pattern.Of(`\[[^\]]*\]`)
)

// A cursor is a position in an open file.
type cursor struct {
	path, text string
	offset     int
}

func (e *server) cursorOf(d documentEvent) cursor {
	text := e.openFiles[d.path()]
	return cursor{d.path(), text, toHCLPos(text, d.Position).Byte}
}

func (c cursor) lineBefore() string {
	return c.text[strings.LastIndexByte(c.text[:c.offset], '\n')+1 : c.offset]
}

// words returns the words of the reference that ends at the cursor. The last one may be incomplete, or empty.
func (c cursor) words() []string {
	return strings.Split(instanceKey().ReplaceAllString(referenceBefore().FindString(c.lineBefore()), ""), ".")
}

// atEndOfWord returns the cursor after the word that it is in.
func (c cursor) atEndOfWord() cursor {
	c.offset += len(wordAfter().FindString(c.text[c.offset:]))
	return c
}

// wordRange returns the range of the word that the cursor is in.
func (c cursor) wordRange() hcl.Range {
	words := c.words()
	return hcl.Range{Filename: c.path, Start: hcl.Pos{Byte: c.offset - len(words[len(words)-1])}, End: hcl.Pos{Byte: c.atEndOfWord().offset}}
}

// beginsLine reports whether the cursor is in the first word of its line, where an argument's name stands.
func (c cursor) beginsLine() bool {
	words := c.words()
	return len(words) == 1 && strings.TrimSpace(c.lineBefore()) == words[0]
}

// repaired returns the text without the syntax error that an unfinished word at the cursor causes. Earlier offsets stay.
func (c cursor) repaired() string {
	word := c.wordRange()
	before, after := c.text[:word.Start.Byte], c.text[word.End.Byte:]
	switch {
	case strings.HasSuffix(before, ".") && word.Empty():
		return before + "x" + after
	case c.beginsLine() && !strings.HasPrefix(strings.TrimLeft(after, " \t"), "="):
		return before + strings.Repeat(" ", word.End.Byte-word.Start.Byte) + after
	}
	return c.text
}

// argumentsAt returns the module's variables and the block's own arguments, if the cursor is at the name of an argument in a
// block that calls a module. written has the block's other arguments.
func (e *server) argumentsAt(c cursor) (arguments symbols, written []string) {
	if !c.beginsLine() {
		return nil, nil
	}
	call := moduleCallAt(parseBlocks(c.repaired(), c.path), c.offset)
	if call == nil || c.offset <= call.OpenBraceRange.Start.Byte {
		return nil, nil
	}
	for name, attr := range call.Body.Attributes {
		if attr.NameRange.Start.Byte == c.wordRange().Start.Byte {
			continue
		}
		if attr.Range().ContainsOffset(c.offset) { // within a value of several lines
			return nil, nil
		}
		written = append(written, name)
	}
	arguments = declared(e.blocksIn(moduleDir(call), ""), "variable")
	for _, name := range scrollArguments {
		if arguments[name] == nil {
			arguments.add(name).doc = e.keywordDoc(name)
		}
	}
	return arguments, written
}

// completeName returns the declared names that fit at the cursor. ok is false if such a name cannot stand there.
func (e *server) completeName(c cursor) (found []lang.Candidate, ok bool) {
	words, suffix := c.words(), " = "
	typed := words[len(words)-1]
	names, written := e.argumentsAt(c)
	if len(words) > 1 {
		if parent := e.symbolsAt(c.path, c.repaired()).find(words[:len(words)-1]); parent != nil {
			names = parent.members
		}
	}
	hasEqualSign := typed != "" && c.repaired() == c.text
	if len(words) > 1 || hasEqualSign {
		suffix = ""
	}
	for _, name := range slices.Sorted(maps.Keys(names)) {
		if strings.HasPrefix(name, typed) && !slices.Contains(written, name) {
			found = append(found, lang.Candidate{
				Label: name, Kind: lang.AttributeCandidateKind, Description: lang.Markdown(names[name].doc),
				TextEdit: lang.TextEdit{Range: c.wordRange(), NewText: name + suffix},
			})
		}
	}
	return found, names != nil
}

// symbolUnder returns the symbol that the word at the cursor names, or nil. On the first word of var.port, it is the variable.
func (e *server) symbolUnder(c cursor) *symbol {
	c = c.atEndOfWord()
	if arguments, _ := e.argumentsAt(c); arguments != nil {
		return arguments.find(c.words())
	}
	all := e.symbolsAt(c.path, c.text)
	for {
		words := c.words()
		found := all.find(words)
		isPrefix := found != nil && found.at.Filename == "" && found.doc == ""
		switch {
		case isPrefix && strings.HasPrefix(c.text[c.offset:], "."):
			c.offset++
			c = c.atEndOfWord()
		case len(words) > 1:
			return found
		default:
			return nil
		}
	}
}

// definition returns the declaration of the name at the cursor. Elsewhere in a block that calls a module, it returns that module.
func (e *server) definition(_ context.Context, d documentEvent) (any, error) {
	c := e.cursorOf(d)
	var at hcl.Range
	if found := e.symbolUnder(c); found != nil {
		at = found.at
	}
	if call := moduleCallAt(parseBlocks(c.text, c.path), c.offset); at.Filename == "" && call != nil {
		if call.DefRange().ContainsOffset(c.offset) || call.Body.Attributes["source"].Range().ContainsOffset(c.offset) {
			at = entryOf(moduleDir(call))
		}
	}
	if at.Filename == "" {
		return nil, nil
	}
	uri := cmp.Or(e.uris[at.Filename], (&url.URL{Scheme: "file", Path: at.Filename}).String())
	return object{"uri": uri, "range": e.toLSPRange(at.Filename, at)}, nil
}
