package formats

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"golem/internal/hcltext"
)

// choosesItem reports whether a step of w's key chooses an item of a JSON, YAML or TOML list by its fields.
func (e Editor) choosesItem(w Wish) bool {
	return e.lines == nil && slices.ContainsFunc(w.Steps, func(s Step) bool { return s.Where != nil })
}

// checkFields explains why w would change the field by which its item is chosen, or returns "".
func checkFields(w Wish) string {
	for i, step := range w.Steps {
		isLast := i == len(w.Steps)-1
		switch {
		case step.Where == nil:
		case !isLast:
			if _, same := step.Where[w.Steps[i+1].Name]; same {
				return quote(w.Steps[i+1].Name) + " is what the item is chosen by, and cannot be changed there."
			}
		case w.Member || w.Word != "":
			return "The key ends at an item with fields, which is neither a list nor a text. Add the name of a field."
		case !w.Absent && !hasFields(w.Value, step.Where):
			return "The value replaces the whole item, so it needs the fields by which the item is chosen."
		}
	}
	return ""
}

func hasFields(item any, fields map[string]any) bool {
	object, _ := item.(map[string]any)
	for name, want := range fields {
		if have, there := object[name]; !there || !sameValue(have, want) {
			return false
		}
	}
	return true
}

// chooseItems replaces each step of w that has fields by the place of the one item that has them. If w removes such an
// item, the result removes it as a member of its list.
func (e Editor) chooseItems(text []byte, w Wish) (Wish, error) {
	doc, err := e.document(text, w)
	if err != nil {
		return w, err
	}
	steps := slices.Clone(w.Steps)
	for i, step := range steps {
		if step.Where == nil {
			continue
		}
		v, _ := lookup(doc, steps[:i])
		list, _ := v.([]any)
		var places []int
		for place, item := range list {
			if hasFields(item, step.Where) {
				places = append(places, place)
			}
		}
		if removesItem := w.Absent && i == len(steps)-1; removesItem && len(places) <= 1 {
			w.Steps, w.Member, w.fields = steps[:i], true, step.Where
			return w, nil
		}
		if len(places) != 1 {
			return w, notOneItem(namesOf(steps[:i]), list, step.Where, places)
		}
		steps[i] = Step{Index: places[0], Place: true}
	}
	w.Steps = steps
	return w, nil
}

// makeItem adds the item that w chooses to a file that is missing. A plan then shows the edit if a package may bring the
// file, and the run looks again.
func (e Editor) makeItem(text []byte, w Wish) ([]byte, json.RawMessage, error) {
	if w.Absent {
		return text, WithReading(nil, Reading{}), nil
	}
	out, receipt, err := e.format.Put(text, newItem(w))
	if err != nil {
		return nil, nil, err
	}
	return out, WithReading(receipt, Reading{MadeItem: true, Doubt: &Doubt{
		Argument: "key", What: "the file is missing, so no item has these fields", Where: "before this block",
		Cures: []string{"file " + hcltext.Quote(w.File) + ` { source = "FILE" }`},
	}}), nil
}

// newItem returns a Wish that adds the first item that w chooses, with its fields and with w's value.
func newItem(w Wish) Wish {
	if w.Word != "" {
		w = whole(w, w.Word)
	}
	for i, step := range slices.Backward(w.Steps) {
		if step.Where != nil {
			inner := Wish{Steps: w.Steps[i+1:], Value: w.Value, Member: w.Member}
			w = Wish{Steps: w.Steps[:i], Value: wished(step.Where, inner), Member: true, Document: w.Document}
		}
	}
	return w
}

// notOneItem returns the error for fields that no item of a list has, or that the items at several places have.
func notOneItem(key []string, list []any, fields map[string]any, places []int) error {
	name := quote(withDots(key))
	if len(key) == 0 {
		name = "the file"
	}
	if len(list) == 0 {
		return refuse("no item has %s, since %s has no items", fieldsText(fields, fields), name)
	}
	const shown = 20
	var items []string
	for place, item := range list {
		if len(places) == 0 || slices.Contains(places, place) {
			items = append(items, fmt.Sprintf("%d has %s", place, fieldsText(item, fields)))
		}
	}
	if len(items) > shown {
		items = append(items[:shown], fmt.Sprintf("and %d more", len(items)-shown))
	}
	if len(places) == 0 {
		return refuse("no item of %s has %s; item %s", name, fieldsText(fields, fields), strings.Join(items, ", "))
	}
	return refuse("%d items of %s match: item %s; choose by more fields, or by the number", len(places), name, strings.Join(items, ", "))
}

// fieldsText describes the values that an item has for the names of the given fields.
func fieldsText(item any, fields map[string]any) string {
	object, _ := item.(map[string]any)
	var parts []string
	for _, name := range slices.Sorted(maps.Keys(fields)) {
		if value, there := object[name]; there {
			parts = append(parts, name+" = "+string(encode(value)))
		} else {
			parts = append(parts, "no "+name)
		}
	}
	return strings.Join(parts, " and ")
}

// movedTOML adapts the receipt of a TOML edit whose item has moved, so that the key is now another.
func movedTOML(receipt json.RawMessage, was, now []Step) json.RawMessage {
	var m mark
	hasMoved := len(was) == len(now) && !slices.Equal(namesOf(was), namesOf(now))
	if !hasMoved || json.Unmarshal(receipt, &m) != nil || len(m.Ops) == 0 {
		return receipt
	}
	moved := func(block string) string {
		places := slices.DeleteFunc(slices.Clone(now), func(s Step) bool { return !s.Place })
		return placesTOML().ReplaceAllStringFunc(block, func(old string) string {
			if len(places) == 0 {
				return old
			}
			place := places[0].Index
			places = places[1:]
			return "#" + strconv.Itoa(place)
		})
	}
	m.Block = moved(m.Block)
	for i := range m.Ops {
		o := &m.Ops[i]
		if o.Block = moved(o.Block); o.Inner != nil && len(o.Inner.Steps) <= len(now) {
			o.Inner.Steps = now[len(now)-len(o.Inner.Steps):]
		}
	}
	return encode(m)
}
