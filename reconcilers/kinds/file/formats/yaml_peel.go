package formats

import (
	"bytes"
	"encoding/json"
)

// Peel implements Format. It undoes the YAML edit that receipt describes.
func (f yamlFormat) Peel(text []byte, w Wish, receipt json.RawMessage) []byte {
	var r yamlReceipt
	if len(receipt) == 0 || json.Unmarshal(receipt, &r) != nil || r.Did == "" {
		return text
	}
	d, err := openYAML(text, w.Document)
	if err != nil {
		return text
	}
	p := &yamlPeel{yamlDoc: d, w: w, r: &r}
	if d.root == nil {
		return apply(text, p.refill()...)
	}
	if d.walk(w.Steps) != nil {
		return text
	}
	var cuts []splice
	switch r.Did {
	case "set":
		cuts = p.unset()
	case "add", "fill", "made":
		cuts = p.unadd()
	case "cut":
		cuts = p.uncut()
	case "void":
		cuts = p.unvoid()
	}
	if cuts == nil && (r.Did == "void" || r.Did == "cut") {
		return f.revive(text, w, &r)
	}
	if cuts == nil {
		return text
	}
	out := apply(text, cuts...)
	docs, err := readYAML(out)
	if err != nil {
		if _, err := readYAML(text); err == nil {
			return f.revive(text, w, &r) // the original text is invalid after somebody else's changes
		}
	}
	if err == nil && r.Value != nil && w.Document < len(docs) {
		was, ok := jsonValue(r.Value)
		if is, there := lookup(docs[w.Document], w.Steps); ok && (!there || !sameValue(is, was)) {
			return f.revive(text, w, &r) // the restored text decodes to another value, as a "|" scalar does when it gains a final newline
		}
	}
	return out
}

// revive restores the original value in new formatting. It is the fallback if the original text no longer fits its
// container.
func (f yamlFormat) revive(text []byte, w Wish, r *yamlReceipt) []byte {
	v, ok := jsonValue(r.Value)
	if !ok {
		return text
	}
	back := Wish{Steps: w.Steps, Value: v, Document: w.Document}
	if out, _, err := f.Put(text, back); err == nil {
		return out
	}
	return text
}

func jsonValue(raw json.RawMessage) (v any, ok bool) {
	d := json.NewDecoder(bytes.NewReader(raw))
	d.UseNumber()
	err := d.Decode(&v)
	return fromReceipt(v), err == nil
}

// A yamlPeel holds the state for undoing one YAML edit. Its methods return splices, or nil if they find nothing to undo.
type yamlPeel struct {
	*yamlDoc
	w Wish
	r *yamlReceipt
}

func (p *yamlPeel) unset() []splice {
	if len(p.levels) < len(p.w.Steps) {
		return nil
	}
	hit := p.levels[len(p.w.Steps)-1].hit
	if hit == nil {
		return nil
	}
	return []splice{{hit.from, hit.value.end, p.indented(p.r.Old, p.levels[len(p.w.Steps)-1].node.col)}}
}

// unadd removes an added member, and the containers that were created for it if they hold nothing else.
func (p *yamlPeel) unadd() []splice {
	levels := p.levels
	if p.w.Member {
		n := p.last()
		if n == nil || len(levels) != len(p.w.Steps) || !n.list(p.text) {
			return p.leftover()
		}
		i := p.ours(n)
		if i < 0 {
			return p.leftover()
		}
		levels = append(levels, yamlLevel{n, n.entries[i], i, -1})
	} else if len(levels) < len(p.w.Steps) || levels[len(levels)-1].hit == nil {
		return p.leftover()
	}
	return p.climb(levels)
}

// climb returns the splices that remove an added member. They also remove the enclosing mappings and lists that golem
// created for it, if those would become empty.
func (p *yamlPeel) climb(levels []yamlLevel) []splice {
	d := len(levels) - 1
	for d > p.r.Depth && p.alone(levels[d]) {
		d--
	}
	l := levels[d]
	if d == p.r.Depth && p.alone(l) {
		switch {
		case p.r.Did == "made":
			return p.unmake()
		case p.r.Did == "fill" && d > 0:
			hit := levels[d-1].hit
			return []splice{{hit.from, hit.value.end, p.r.Old}}
		}
	}
	return p.takeOut(levels, d)
}

// leftover removes the empty containers that golem created, if somebody has already removed the added member.
func (p *yamlPeel) leftover() []splice {
	d := len(p.levels) - 1
	n := p.last()
	if n == nil && d >= 0 {
		n = p.levels[d].node
		d--
	}
	isEmptyFlow := n != nil && len(n.entries) == 0 && n.kind == yamlFlow
	if d < p.r.Depth || !isEmptyFlow {
		return nil
	}
	return p.climb(p.levels[:d+1])
}

// ours returns the index of the list element that golem added, or -1. If several elements have its value, it prefers an
// element with the same predecessor as at the time of the edit, and otherwise takes the last.
func (p *yamlPeel) ours(n *yamlNode) int {
	found := -1
	for i, m := range n.entries {
		if !p.equal(m, p.w.Value) {
			continue
		}
		found = i
		if n.afterOf(p.text, i) == p.r.After {
			return i
		}
	}
	return found
}

// alone reports whether l.hit is its container's only member, and no comment precedes it.
func (p *yamlPeel) alone(l yamlLevel) bool {
	if len(l.node.entries) != 1 || l.node.odd > 0 {
		return false
	}
	from := l.node.start
	if l.node.kind == yamlFlow {
		from = l.node.open + 1
	}
	return bytes.IndexByte(p.text[from:l.hit.key], '#') < 0
}

// takeOut returns the splices that remove the selected member of levels[d].
func (p *yamlPeel) takeOut(levels []yamlLevel, d int) []splice {
	l := levels[d]
	n := l.node
	if n.kind == yamlFlow {
		flow := p.r.Flow
		if flow == nil || d != p.r.Depth {
			flow = &jsonReceipt{}
		}
		level := n.level(p.text, l.hit, nil)
		if flow.Inner != nil && bare(p.text, level, level.hit) {
			return []splice{{level.open + 1, level.close, []byte(*flow.Inner)}}
		}
		return takeOut(p.text, level, flow)
	}
	from, to := p.lines(n, l)
	if own := len(bytes.Trim(p.text[from:l.hit.key], " ")) == 0 && p.lineStart(from) == from; len(n.entries) == 1 && !own {
		empty := "{}"
		if n.kind == yamlList {
			empty = "[]"
		}
		if d == 0 {
			return []splice{{n.start, n.end, []byte(empty)}}
		}
		hit := levels[d-1].hit
		return []splice{{hit.from, hit.value.end, []byte(" " + empty)}}
	}
	if above := p.lineStart(max(from-1, 0)); p.r.Gap && d == p.r.Depth && len(bytes.TrimSpace(p.text[above:from])) == 0 {
		from = above
	}
	if to == len(p.text) && l.i > 0 && p.text[to-1] != '\n' { // golem had added the preceding line break
		from--
		if from > 0 && p.text[from-1] == '\r' {
			from--
		}
	}
	return []splice{{from, to, nil}}
}

// unmake removes a document that golem created.
func (p *yamlPeel) unmake() []splice {
	start := p.lineStart(p.root.start)
	if bytes.HasPrefix(p.text[start:], p.r.Old) {
		return []splice{{start, start + len(p.r.Old), nil}}
	}
	if i := bytes.Index(p.text[p.from:], p.r.Old); i >= 0 && isSpace(p.r.Old[0]) {
		return []splice{{p.from + i, p.from + i + len(p.r.Old), nil}}
	}
	return []splice{{start, p.nextLine(p.root.end), nil}}
}

// refill restores a removed top-level member to a document that has become empty.
func (p *yamlPeel) refill() []splice {
	cut := p.r.Did == "cut" && p.r.Flow == nil && len(p.w.Steps) == 1
	if void := p.r.Did == "void" && p.r.Depth == 0; !cut && !void {
		return nil
	}
	pos := p.limit
	if cut && len(p.r.Above)+len(p.r.Below) > 0 && p.lineStart(pos) == pos {
		from := p.commentsAbove(pos)
		pos = from + gap{p.r.Above, p.r.Below, p.r.Top}.placesIn(p.text[from:pos])[0]
	}
	return []splice{{pos, pos, p.whole(p.r.Old, pos, pos)}}
}

// unvoid replaces "{}" with the mapping's original only member, if the mapping is still empty.
func (p *yamlPeel) unvoid() []splice {
	n := p.root
	if p.r.Depth > 0 {
		if len(p.levels) < p.r.Depth || p.levels[p.r.Depth-1].hit == nil {
			return nil
		}
		n = p.levels[p.r.Depth-1].hit.value
	}
	if n.kind != yamlFlow || len(n.entries) > 0 || n.list(p.text) {
		return nil
	}
	if p.r.Depth == 0 {
		return []splice{{n.start, n.end, p.r.Old}}
	}
	l := p.levels[p.r.Depth-1]
	return []splice{{l.hit.from, l.hit.value.end, p.indented(p.r.Old, l.node.col)}}
}

// uncut restores a member that was removed from a mapping.
func (p *yamlPeel) uncut() []splice {
	depth := len(p.w.Steps) - 1
	if len(p.levels) <= depth {
		return nil
	}
	l := p.levels[depth]
	n := l.node
	if n.list(p.text) {
		return nil
	}
	prev, next := p.named(n, p.r.Prev), p.named(n, p.r.Next)
	if n.kind == yamlFlow {
		return p.uncutFlow(l, prev)
	}
	if p.r.Flow != nil {
		return nil
	}
	if l.hit != nil { // somebody has added the key again
		from, to := p.lines(n, l)
		return []splice{{from, to, p.whole(p.r.Old, from, to)}}
	}
	if !bytes.HasSuffix(p.r.Old, []byte(" ")) { // a trailing space means that the member shared its line with a dash
		p.indentAs(n)
	}
	pos := p.nextLine(n.end)
	hasNeighbour := prev >= 0 || next >= 0
	switch {
	case prev < 0 && next >= 0 && !p.beginsLine(n.entries[next].key):
		pos = n.entries[next].key
		return []splice{{pos, pos, p.r.Old}} // directly after a list's dash
	case hasNeighbour || p.r.Top || len(p.r.Above)+len(p.r.Below) > 0:
		pos = p.gapBetween(n, prev, next)
	}
	if p.lineStart(pos) != pos && pos < len(p.text) {
		return []splice{{pos, pos, p.r.Old}} // between a list's dash and a comment
	}
	return []splice{{pos, pos, p.whole(p.r.Old, pos, pos)}}
}

// whole returns the given lines, with line breaks added so that they do not join their neighbours when they replace
// p.text[from:to].
func (p *yamlPeel) whole(lines []byte, from, to int) []byte {
	newline := []byte(ending(p.text, 0))
	out := bytes.Clone(lines)
	if to < len(p.text) && len(out) > 0 && out[len(out)-1] != '\n' {
		out = append(out, newline...)
	}
	if from > 0 && from == len(p.text) && p.text[from-1] != '\n' {
		out = append(newline, out...)
	}
	return out
}

func (p *yamlPeel) uncutFlow(l yamlLevel, prev int) []splice {
	n := l.node
	if l.hit != nil {
		return []splice{{l.hit.key, l.hit.value.end, p.r.Old}}
	}
	if p.r.Flow == nil {
		return nil
	}
	from, to, next := n.open+1, n.end-1, 0
	if prev >= 0 {
		from, next = max(n.entries[prev].value.end, n.entries[prev].from), prev+1
	}
	if next < len(n.entries) {
		to = n.entries[next].key
	}
	if (prev >= 0) == (p.r.Prev != nil) && (next < len(n.entries)) == (p.r.Next != nil) && bytes.Equal(p.text[from:to], p.r.Flow.Left) {
		return []splice{{from, to, p.r.Flow.Was}}
	}
	level := n.level(p.text, nil, nil)
	st := styleOf(p.text, []*jsonLevel{level})
	return addLast(p.text, level, &st, p.r.Old, &jsonReceipt{})
}

// named returns the index of the entry with the given name, or -1.
func (p *yamlPeel) named(n *yamlNode, name *jsonName) int {
	if name == nil {
		return -1
	}
	nth := name.Nth
	for i, e := range n.entries {
		if bytes.Equal(p.text[e.key:e.keyEnd], name.Raw) {
			if nth == 0 {
				return i
			}
			nth--
		}
	}
	return -1
}
