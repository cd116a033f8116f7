package formats

import (
	"bytes"
	"sync"
)

// Each edit is verified by parsing the text again. To make that fast for a large mapping, its top-level entries are
// parsed separately, and the results for unchanged entries are reused.

// minPieces is the size in bytes from which a text is parsed incrementally.
const minPieces = 32 << 10

// A yamlPiece is one top-level entry with the comments after it, and its decoded value.
type yamlPiece struct {
	text  string
	value map[string]any
}

// yamlKnown caches the top-level entries of the last text that piecesYAML parsed.
var yamlKnown struct {
	sync.Mutex
	pieces map[string]*yamlPiece
}

// crossesYAML reports whether text may have syntax that prevents parsing its entries separately: an anchor, alias, tag,
// directive, document marker, merge key or explicit "?" key.
func crossesYAML(text []byte) bool {
	for i, c := range text {
		first := i == 0 || text[i-1] == '\n'
		switch c {
		case '&', '*', '!':
			startsToken := first || isSpace(text[i-1]) || has("[{,", text[i-1])
			if startsToken && i+1 < len(text) && !isSpace(text[i+1]) {
				return true
			}
		case '%', '?', '.':
			if first {
				return true
			}
		case '-':
			if first && bytes.HasPrefix(text[i:], []byte("---")) {
				return true
			}
		case '<':
			if bytes.HasPrefix(text[i:], []byte("<<")) {
				return true
			}
		}
	}
	return false
}

// piecesYAML decodes a large single-document block mapping entry by entry. ok is false for any other text, and for
// syntax errors, whose position only a full parse can report.
func piecesYAML(text []byte) (docs []any, ok bool) {
	if len(text) < minPieces || crossesYAML(text) {
		return nil, false
	}
	yamlKnown.Lock()
	defer yamlKnown.Unlock()
	pieces, whole := map[string]*yamlPiece{}, map[string]any{}
	for from := 0; from < len(text); {
		to := nextPiece(text, from)
		p := yamlKnown.pieces[string(text[from:to])]
		if p == nil {
			said, err := wholeYAML(text[from:to])
			if err != nil || len(said) > 1 {
				return nil, false
			}
			p = &yamlPiece{text: string(text[from:to])}
			if len(said) == 1 {
				if p.value, ok = said[0].(map[string]any); !ok || len(p.value) != 1 {
					return nil, false
				}
			} else if from > 0 {
				return nil, false // only comments may come before the first entry
			}
		}
		pieces[p.text] = p
		for name, value := range p.value {
			if _, twice := whole[name]; twice {
				return nil, false
			}
			whole[name] = value
		}
		from = to
	}
	yamlKnown.pieces = pieces
	return []any{whole}, len(whole) > 0
}

// nextPiece returns the offset of the next top-level entry: the next unindented line that is not a comment or a
// continuation.
func nextPiece(text []byte, from int) int {
	for {
		i := bytes.IndexByte(text[from:], '\n')
		if i < 0 || from+i+1 == len(text) {
			return len(text)
		}
		if from += i + 1; bytes.IndexByte([]byte(" \t\r\n#-]}"), text[from]) < 0 {
			return from
		}
	}
}
