package formats

import (
	"bytes"
	"cmp"
	"encoding/json"
	"maps"
	"slices"
)

// tomlFormat edits TOML: tables, lists of tables, dotted keys and inline tables. It treats each statement as a row, and
// so shares most code with the line-based formats. toml_inner.go handles edits inside a single value.
type tomlFormat struct{}

// tomlLines is the line format on which tomlFormat is built.
var tomlLines = &lineFormat{
	parse:     parseTOML,
	sameBlock: func(_ *sheet, a, b string) bool { return a == b },
	sameKey:   func(_ *sheet, a, b string) bool { return a == b },
	spell:     func(_ *sheet, value any, old string) (string, error) { return tomlSpell(value, old) },
	pair:      pairTOML,
	ahead:     func(*sheet, int) int { return -1 },
	gap:       gapINI,
	loose:     looseTOML,
}

var placesTOML = lazyRegexp(`#[0-9]+`)

// looseTOML strips the list indexes from a table's path, because they change when somebody inserts a table into a list.
func looseTOML(name string) string { return placesTOML().ReplaceAllString(name, "#") }

// Put implements Format.
func (tomlFormat) Put(text []byte, w Wish) ([]byte, json.RawMessage, error) {
	if len(w.Steps) == 0 {
		return nil, nil, refuse("a key has at least one step")
	}
	s, err := tomlLines.read(text, target{})
	if err != nil {
		return nil, nil, err
	}
	before, err := readTOML(text)
	if err != nil {
		return nil, nil, err
	}
	if tomlHolds(before, w) {
		return text, nil, nil
	}
	m, err := (&tomlEdit{sheet: s, w: w, doc: before}).plan()
	if err != nil {
		return nil, nil, err
	}
	out := m.seal(text)
	m.Did = m.Ops[0].Do
	if in := m.Ops[0].Inner; in != nil {
		m.Did = in.Do
		if in.Do == doMember {
			m.Did = doAdd
		}
	}
	o := m.Ops[0]
	replacesWholeValue := o.Do == doSet && o.Inner == nil && !o.Bare
	if len(m.Ops) == 1 && replacesWholeValue {
		foreseeTOML(out, before, w, o.Raw)
	}
	if err := auditTOML(text, out, before, w, m); err != nil {
		return nil, nil, err
	}
	return out, encode(m), nil
}

// Peel implements Format. It undoes the TOML edit that receipt describes.
func (f tomlFormat) Peel(text []byte, w Wish, receipt json.RawMessage) []byte {
	return tomlLines.peel(f, text, w, receipt)
}

// Check implements Checker.
func (tomlFormat) Check(w Wish) (attr, why string) {
	if w.Absent {
		return "", ""
	}
	_, err := tomlSpell(w.Value, "")
	return wrong(w, err)
}

// Holds implements Format.
func (tomlFormat) Holds(text []byte, w Wish) bool {
	if len(w.Steps) == 0 || bytes.IndexByte(text, 0) >= 0 {
		return false
	}
	doc, err := readTOML(text)
	return err == nil && tomlHolds(doc, w)
}

// tomlHolds reports whether a decoded document satisfies w.
func tomlHolds(doc map[string]any, w Wish) bool {
	v, there := tomlGet(doc, w.Steps)
	return shows(v, there, w)
}

// tomlGet returns the value at a key in a decoded document.
func tomlGet(v any, steps []Step) (any, bool) {
	for _, step := range steps {
		switch in := v.(type) {
		case map[string]any:
			x, ok := in[step.text()]
			if !ok {
				return nil, false
			}
			v = x
		case []any:
			i, ok := step.index()
			if !ok || i < 0 || i >= len(in) {
				return nil, false
			}
			v = in[i]
		default:
			return nil, false
		}
	}
	return v, true
}

// auditTOML verifies an edit with the TOML library. It fails unless w is satisfied, all other values are unchanged, and
// the undo is exact.
func auditTOML(text, out []byte, before map[string]any, w Wish, m mark) error {
	where := m.Ops[0].At
	after, err := readTOML(out)
	if err != nil {
		return at(text, where, "it cannot be edited here: the result would not be readable: %v", err)
	}
	if !tomlHolds(after, w) {
		return at(text, where, "it cannot be edited here: the value would not be read back as it was written")
	}
	was, _ := tomlGet(before, w.Steps)
	now, _ := tomlGet(after, w.Steps)
	if w.Member && !sameValue(withoutOne(now, w.Value), cmp.Or[any](was, []any{})) {
		return at(text, where, "it cannot be edited here without changing the list's other members")
	}
	if !equalTOML(tomlWithout(before, w.Steps, true), tomlWithout(after, w.Steps, !w.Absent)) {
		return at(text, where, "it cannot be edited here without changing what lies beside it")
	}
	if !bytes.Equal(m.back(out), text) {
		return at(text, where, "it cannot be edited here: the way back would not be exact")
	}
	return nil
}

// equalTOML is reflect.DeepEqual for decoded values. Those have no cycles, so it keeps no record of each table that it visits.
func equalTOML(a, b any) bool {
	switch a := a.(type) {
	case map[string]any:
		b, ok := b.(map[string]any)
		return ok && (isShared(a, b) || maps.EqualFunc(a, b, equalTOML))
	case []any:
		b, ok := b.([]any)
		return ok && slices.EqualFunc(a, b, equalTOML)
	}
	return a == b
}

// withoutOne returns the list v without the first member that equals value.
func withoutOne(v, value any) any {
	list, _ := v.([]any)
	if i := slices.IndexFunc(list, func(x any) bool { return sameValue(x, value) }); i >= 0 {
		return slices.Concat(list[:i], list[i+1:])
	}
	return list
}

// tomlWithout returns a decoded document without the empty tables and lists on the path to a key. If drop is true, it
// first removes the key itself. The result shares unchanged parts with v.
func tomlWithout(v any, steps []Step, drop bool) any {
	if len(steps) == 0 {
		if drop || isEmpty(v) {
			return nil
		}
		return v
	}
	switch in := v.(type) {
	case map[string]any:
		name := steps[0].text()
		rest := maps.Clone(in)
		if x := tomlWithout(in[name], steps[1:], drop); x != nil {
			rest[name] = x
		} else {
			delete(rest, name)
		}
		v = rest
	case []any:
		i, ok := steps[0].index()
		keepsMember := len(steps) == 1 && !drop
		if !ok || i >= len(in) || keepsMember {
			break
		}
		rest := append([]any{}, in[:i]...)
		if x := tomlWithout(in[i], steps[1:], drop); x != nil || (len(steps) > 1 && i < len(in)-1) {
			rest = append(rest, x)
		}
		v = append(rest, in[i+1:]...)
	}
	if isEmpty(v) {
		return nil
	}
	return v
}

func isEmpty(v any) bool {
	switch in := v.(type) {
	case map[string]any:
		return len(in) == 0
	case []any:
		return len(in) == 0
	}
	return v == nil
}

// pairTOML formats a new "key = value" line in the style of the given row. t.key must already be quoted as needed.
func pairTOML(s *sheet, near *row, t target, raw string) string {
	indent, between := "", " = "
	if near != nil {
		if s.blocks[near.block].name == t.block {
			indent = string(s.text[near.start:near.keyStart])
		}
		between = s.sign(near, len(t.key))
	}
	return indent + t.key + between + raw
}
