package formats

import (
	"bytes"
	"cmp"
	"encoding/json"
	"hash/crc32"
	"slices"
)

// A memberCutter is the Format that removes a member from a list in JSON, YAML or TOML. It checks each step, forth and
// back, against the decoded document.
type memberCutter struct{ editor Editor }

// A cutReceipt is the undo data of removed members, in the order of their removal.
type cutReceipt struct {
	Did  string      `json:"did"`
	Sum  string      `json:"sum"` // the hash of the text after the edit
	Cuts []memberCut `json:"cuts"`
}

// A memberCut is the removal of one member: at the offset At, New replaced Old.
type memberCut struct {
	At    int             `json:"at"`
	Old   []byte          `json:"old"`
	New   []byte          `json:"new,omitempty"`
	Value json.RawMessage `json:"value"`
	// Around has the checksums of the text before and after New, for each of contextSizes.
	Around []uint32 `json:"around"`
	// Next is the hash of the member that followed, if any.
	Next string `json:"next,omitempty"`
}

// contextSizes are the lengths of text by which an undo recognizes the place of a removed member.
var contextSizes = []int{2, 4, 8, 16, 32, 64}

// isGone reports whether w removes the given member.
func (w Wish) isGone(member any) bool {
	if w.fields != nil {
		return hasFields(member, w.fields)
	}
	return sameValue(member, w.Value)
}

// list returns the decoded document, and the list at w's key, which is nil if the key is missing.
func (f memberCutter) list(text []byte, w Wish) (doc any, list []any, err error) {
	if doc, err = f.editor.document(text, w); err != nil {
		return nil, nil, err
	}
	v, _ := lookup(doc, w.Steps)
	list, isList := v.([]any)
	if v != nil && !isList {
		return nil, nil, refuse("the value at the key is not a list, and so has no members; a text has words")
	}
	return doc, list, nil
}

// Holds implements Format.
func (f memberCutter) Holds(text []byte, w Wish) bool {
	_, list, err := f.list(text, w)
	return err == nil && !slices.ContainsFunc(list, w.isGone)
}

// Put implements Format.
func (f memberCutter) Put(text []byte, w Wish) ([]byte, json.RawMessage, error) {
	r := cutReceipt{Did: doCut}
	for {
		_, list, err := f.list(text, w)
		if err != nil {
			return nil, nil, err
		}
		i := slices.IndexFunc(list, w.isGone)
		if i < 0 {
			break
		}
		cuts, err := f.cutsOf(text, w, i)
		if err != nil {
			return nil, nil, err
		}
		out, from, to := apply(text, cuts...), cuts[0].At, cuts[len(cuts)-1].End
		if !f.differByMember(text, out, w, list[i]) {
			return nil, nil, at(text, from, "the member cannot be removed without changing other values; perhaps an anchor is used elsewhere")
		}
		c := memberCut{At: from, Old: text[from:to], New: out[from : to-len(text)+len(out)], Value: encode(list[i])}
		c.Around = c.contextAt(out, from)
		if i+1 < len(list) {
			c.Next = shortHash(encode(list[i+1]))
		}
		text, r.Cuts = out, append(r.Cuts, c)
	}
	if r.Cuts == nil {
		return text, nil, nil
	}
	r.Sum = sum(text)
	return text, encode(r), nil
}

// cutsOf returns the splices that remove member i of the list at w's key, in order.
func (f memberCutter) cutsOf(text []byte, w Wish, i int) ([]splice, error) {
	steps := append(slices.Clone(w.Steps), Step{Index: i, Place: true})
	switch f.editor.format.(type) {
	case yamlFormat:
		return cutsOfYAML(text, w.Document, steps)
	case tomlFormat:
		s, err := tomlLines.read(text, target{})
		if err != nil {
			return nil, err
		}
		m, err := (&tomlEdit{sheet: s, w: Wish{Steps: steps, Absent: true}}).plan()
		var cuts []splice
		for _, o := range slices.Backward(m.Ops) {
			cuts = append(cuts, splice{o.At, o.At + len(o.Old), o.New})
		}
		return cuts, err
	}
	path, err := scanJSON(text, steps, nil)
	if err != nil {
		return nil, err
	}
	return takeOut(text, path.levels[len(w.Steps)], &jsonReceipt{}), nil
}

// cutsOfYAML returns the splices that remove the list member to which the steps lead.
func cutsOfYAML(text []byte, document int, steps []Step) ([]splice, error) {
	d, err := openYAML(text, document)
	if err != nil {
		return nil, err
	}
	if err := d.walk(steps); err != nil {
		return nil, err
	}
	depth := len(steps) - 1
	if len(d.levels) <= depth || d.levels[depth].hit == nil {
		return nil, at(text, d.from, "the list comes through a merge key, and may be used elsewhere too")
	}
	l := d.levels[depth]
	switch n := l.node; {
	case n.kind == yamlFlow && n.odd > 0:
		return nil, at(text, n.odd, "a comment between these brackets cannot be edited around")
	case n.kind == yamlFlow:
		return takeOut(text, n.level(text, l.hit, nil), &jsonReceipt{}), nil
	case len(n.entries) > 1:
		from, to := d.lines(n, l)
		return []splice{{from, to, nil}}, nil
	case depth == 0:
		return []splice{{n.start, n.end, []byte("[]")}}, nil
	}
	parent := d.levels[depth-1].hit
	return []splice{{parent.from, parent.value.end, []byte(" []")}}, nil
}

// differByMember reports whether the two texts have the same values, except that the first has one more member at w's key.
func (f memberCutter) differByMember(with, without []byte, w Wish, member any) bool {
	full, list, err := f.list(with, w)
	if err != nil {
		return false
	}
	lacking, rest, err := f.list(without, w)
	if err != nil || len(list) != len(rest)+1 {
		return false
	}
	i := 0
	for i < len(rest) && sameValue(list[i], rest[i]) {
		i++
	}
	emptied := Wish{Steps: w.Steps, Value: []any{}} // a TOML list of tables goes with its last member
	return sameValue(list[i], member) && slices.EqualFunc(list[i+1:], rest[i:], sameValue) && sameValue(wished(full, emptied), wished(lacking, emptied))
}

// contextAt returns the checksums of the text around c.New, if that is at the given offset.
func (c memberCut) contextAt(text []byte, offset int) []uint32 {
	sums, end := make([]uint32, 0, 2*len(contextSizes)), offset+len(c.New)
	for _, size := range contextSizes {
		sums = append(sums, crc32.ChecksumIEEE(text[max(0, offset-size):offset]), crc32.ChecksumIEEE(text[end:min(len(text), end+size)]))
	}
	return sums
}

// Peel implements Format.
func (f memberCutter) Peel(text []byte, w Wish, receipt json.RawMessage) []byte {
	var r cutReceipt
	if json.Unmarshal(receipt, &r) != nil {
		return text
	}
	isAsLeft := sum(text) == r.Sum
	if !isAsLeft && !f.Holds(text, w) {
		return text // somebody has put the member back, or the text is broken
	}
	for _, c := range slices.Backward(r.Cuts) {
		if isAsLeft {
			text = c.undoneAt(text, c.At)
		} else {
			text = f.putBack(text, w, c)
		}
	}
	return text
}

func (c memberCut) undoneAt(text []byte, offset int) []byte {
	return apply(text, splice{offset, offset + len(c.New), c.Old})
}

// putBack restores a member in a text that others have changed: with its old bytes where the surroundings are most like
// its old ones, or else in a new spelling.
func (f memberCutter) putBack(text []byte, w Wish, c memberCut) []byte {
	member, ok := jsonValue(c.Value)
	if !ok {
		return text
	}
	for _, offset := range c.likelyPlaces(text) {
		if out := c.undoneAt(text, offset); f.differByMember(out, text, w, member) {
			return out
		}
	}
	back := Wish{Steps: w.Steps, Document: w.Document, Member: true, Value: member}
	_, list, _ := f.list(text, w) // Peel has read it
	isNext := func(m any) bool { return shortHash(encode(m)) == c.Next }
	if i := slices.IndexFunc(list, isNext); i >= 0 && f.editor.name != "toml" {
		back.Before = list[i]
	}
	if out, _, err := f.editor.format.Put(text, back); err == nil {
		return out
	}
	return text
}

// likelyPlaces returns a few offsets whose surroundings resemble those of the cut, the best first.
func (c memberCut) likelyPlaces(text []byte) []int {
	const tries = 16
	scores := map[int]int{}
	var offsets []int
	for offset := 0; offset+len(c.New) <= len(text); offset++ {
		if !bytes.HasPrefix(text[offset:], c.New) {
			continue
		}
		score := 0
		for i, checksum := range c.contextAt(text, offset) {
			if i < len(c.Around) && checksum == c.Around[i] {
				score++
			}
		}
		if score > 0 {
			scores[offset], offsets = score, append(offsets, offset)
		}
	}
	distance := func(offset int) int { return max(offset-c.At, c.At-offset) }
	slices.SortFunc(offsets, func(a, b int) int { return cmp.Or(scores[b]-scores[a], distance(a)-distance(b)) })
	return offsets[:min(tries, len(offsets))]
}
