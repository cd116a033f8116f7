package formats

import (
	"bytes"
	"slices"
)

// gapBetween returns the offset at which to restore a removed member of a block mapping. prev and next are the indexes
// of its old neighbours, or -1 if they no longer exist.
func (p *yamlPeel) gapBetween(n *yamlNode, prev, next int) int {
	first := n.entries[0].key
	from, to := p.commentsAbove(p.lineStart(first)), p.commentsBelow(p.nextLine(n.end))
	if next > prev {
		to = p.lineStart(n.entries[next].key)
	}
	if prev >= 0 {
		from = p.nextLine(max(n.entries[prev].value.end, n.entries[prev].from))
		if bytes.HasPrefix(p.text[from:], p.r.Above) {
			return from + len(p.r.Above)
		}
	} else if next >= 0 && bytes.HasSuffix(p.text[:to], p.r.Below) {
		return to - len(p.r.Below)
	}
	for _, at := range (gap{p.r.Above, p.r.Below, prev >= 0 || p.r.Top}).placesIn(p.text[from:max(from, to)]) {
		at += from
		inside := func(e *yamlEntry) bool { return p.lineStart(e.key) < at && at < e.value.end }
		if !slices.ContainsFunc(n.entries, inside) && (at > first || p.beginsLine(first)) {
			return at
		}
	}
	return to
}

// beginsLine reports whether only indentation precedes pos on its line.
func (d *yamlDoc) beginsLine(pos int) bool {
	return len(bytes.Trim(d.text[d.lineStart(pos):pos], " ")) == 0
}

// commentsAbove returns the start of the comments and blank lines directly above the line at pos.
func (d *yamlDoc) commentsAbove(pos int) int {
	for pos > d.from && isBlankOrComment(d.text[d.lineStart(pos-1):pos]) {
		pos = d.lineStart(pos - 1)
	}
	return pos
}

// commentsBelow returns the end of the comments and blank lines that start at pos.
func (d *yamlDoc) commentsBelow(pos int) int {
	for pos < d.limit && isBlankOrComment(d.text[pos:d.nextLine(pos+1)]) {
		pos = d.nextLine(pos + 1)
	}
	return pos
}

func isBlankOrComment(line []byte) bool {
	line = bytes.TrimSpace(line)
	return len(line) == 0 || line[0] == '#'
}
