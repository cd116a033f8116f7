package formats

import (
	"bytes"
	"encoding/json"
	"strings"
)

// RevalueYAML replaces a scalar that golem set with another, in place. It is a shortcut for undoing the old edit and
// applying a new edit. ok is false if the shortcut might give a different text, or affect golem's later edits of the file.
func RevalueYAML(text []byte, was, now Wish, receipt json.RawMessage) (out []byte, newReceipt json.RawMessage, ok bool) {
	var r yamlReceipt
	bothScalars := isScalarWish(was) && isScalarWish(now)
	if !bothScalars || hasAliases(text) || json.Unmarshal(receipt, &r) != nil {
		return nil, nil, false
	}
	d, docs, err := yamlFormat{}.open(text, now)
	if err != nil || len(d.levels) != len(now.Steps) {
		return nil, nil, false
	}
	for _, l := range d.levels {
		if l.node.kind != yamlMap || l.hit == nil {
			return nil, nil, false
		}
	}
	mark, ok := r.quoteFor(now.Value)
	old, next, value := spellScalar(was.Value, mark), spellScalar(now.Value, mark), d.last()
	// Refuse "|" and ">" even inside a string: golem adds no blank line after text that looks like a "|+" scalar, so
	// they can change the layout of members that were added later.
	if !ok || string(text[value.start:value.end]) != old || strings.ContainsAny(old+next, "|>&*") {
		return nil, nil, false
	}
	if r.Did == "made" { // the undo data contains the created document, which ends with the value
		end := len(bytes.TrimRight(r.Old, "\r\n"))
		if !bytes.HasSuffix(r.Old[:end], []byte(old)) {
			return nil, nil, false
		}
		r.Old = apply(r.Old, splice{end - len(old), end, []byte(next)})
		receipt = encode(&r)
	}
	out = apply(text, splice{value.start, value.end, []byte(next)})
	after, err := readYAML(out)
	want := append([]any{}, docs...)
	want[now.Document] = wished(docs[now.Document], now)
	return out, receipt, err == nil && sameValue(want, after)
}

func isScalarWish(w Wish) bool {
	return !w.Member && !w.Absent && w.Word == "" && !isContainer(w.Value)
}

// quoteFor returns the quote character of the value that golem first replaced, which a new string inherits, or 0.
// ok is false if r might not be valid undo data for setting the key to v, for example if v equals the replaced value.
func (r *yamlReceipt) quoteFor(v any) (mark byte, ok bool) {
	if r.Did != "set" {
		return 0, r.Did == "add" || r.Did == "fill" || r.Did == "made"
	}
	original, known := jsonValue(r.Value)
	old := bytes.TrimLeft(r.Old, " \t")
	wasOtherScalar := known && !sameValue(original, v) && !isContainer(original)
	if !wasOtherScalar || len(old) == 0 || bytes.ContainsAny(old, "\n&!") {
		return 0, false
	}
	if has(`"'`, old[0]) {
		mark = old[0]
	}
	return mark, true
}

func spellScalar(v any, mark byte) string {
	st := yamlStyle{quote: mark}
	return st.inBlock(v)
}
