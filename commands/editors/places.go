package editors

import (
	"strings"
	"unicode/utf16"

	"github.com/hashicorp/hcl/v2"
)

// A textPosition is a place as editors have it. Lines and characters count from 0, and characters are UTF-16 units.
type textPosition struct {
	Line      int `json:"line"`
	Character int `json:"character"`
}

type textRange struct {
	Start textPosition `json:"start"`
	End   textPosition `json:"end"`
}

func (e *server) rangeIn(path string, r hcl.Range) textRange {
	return textRange{placeOf(e.texts[path], r.Start.Byte), placeOf(e.texts[path], r.End.Byte)}
}

// savedOffset turns an offset in a text as golem loads it, without a byte-order mark and with newlines, into one in the text
// as the editor has it.
func savedOffset(text string, loaded int) int {
	at := len(text) - len(strings.TrimPrefix(text, "\ufeff"))
	for ; loaded > 0 && at < len(text); loaded-- {
		if strings.HasPrefix(text[at:], "\r\n") {
			at++
		}
		at++
	}
	return at
}

// placeOf is where an editor has a byte of a text.
func placeOf(text string, offset int) textPosition {
	before := text[:min(offset, len(text))]
	line := before[strings.LastIndexByte(before, '\n')+1:]
	return textPosition{strings.Count(before, "\n"), len(utf16.Encode([]rune(line)))}
}

// placeIn is where HCL has an editor's position.
func placeIn(text string, at textPosition) hcl.Pos {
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
