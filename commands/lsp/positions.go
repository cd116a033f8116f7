package lsp

import (
	"strings"
	"unicode/utf16"

	"github.com/hashicorp/hcl/v2"
)

// A textPosition is an LSP position. Lines and characters count from 0, and characters are UTF-16 code units.
type textPosition struct {
	Line      int `json:"line"`
	Character int `json:"character"`
}

type textRange struct {
	Start textPosition `json:"start"`
	End   textPosition `json:"end"`
}

func (e *server) toLSPRange(path string, r hcl.Range) textRange {
	text := e.text(path)
	return textRange{toLSPPosition(text, r.Start.Byte), toLSPPosition(text, r.End.Byte)}
}

// toEditorOffset converts a byte offset in the text that golem loaded to one in the editor's text. Loading strips the
// byte-order mark and converts CRLF to LF.
func toEditorOffset(text string, loaded int) int {
	at := len(text) - len(strings.TrimPrefix(text, "\ufeff"))
	for ; loaded > 0 && at < len(text); loaded-- {
		if strings.HasPrefix(text[at:], "\r\n") {
			at++
		}
		at++
	}
	return at
}

func toLSPPosition(text string, offset int) textPosition {
	before := text[:min(offset, len(text))]
	line := before[strings.LastIndexByte(before, '\n')+1:]
	return textPosition{strings.Count(before, "\n"), len(utf16.Encode([]rune(line)))}
}

func toHCLPos(text string, at textPosition) hcl.Pos {
	start := 0
	for range at.Line {
		start += strings.IndexByte(text[start:], '\n') + 1
	}
	line, _, _ := strings.Cut(text[start:], "\n")
	pos, units := hcl.Pos{Line: at.Line + 1, Column: 1, Byte: start}, 0
	for i, r := range line {
		if units >= at.Character {
			pos.Byte = start + i
			return pos
		}
		units += max(1, utf16.RuneLen(r))
		pos.Column++
	}
	pos.Byte = start + len(line)
	return pos
}
