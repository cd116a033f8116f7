package formats

import (
	"bytes"
	"slices"
	"strconv"
	"strings"
)

// An innerOp describes an edit inside a TOML list or inline table.
type innerOp struct {
	Do    string `json:"do"`
	Steps []Step `json:"steps"` // relative to the row's value; for a list member, the path of the list
	Elem  string `json:"elem"`  // the raw value that golem wrote
	Old   string `json:"old,omitempty"`
}

const doMember = "member"

// innerEdit returns the splice that applies w inside the list or inline table v.
func innerEdit(text []byte, v tval, steps []Step, w Wish) (splice, *innerOp, error) {
	in := &innerOp{Do: doSet, Steps: steps}
	hold, k, rest, err := descend(text, v, steps)
	if err != nil {
		return splice{}, nil, err
	}
	if len(rest) > 0 {
		return innerKey(text, hold, rest, w, in)
	}
	here := v
	if k >= 0 {
		here = hold.kids[k].val
	}
	switch {
	case w.Absent:
		in.Do, in.Old = doCut, string(text[hold.kids[k].start:here.end])
		sp, err := removeKid(text, hold, k)
		return sp, in, err
	case w.Member:
		return innerMember(text, here, w, in)
	}
	raw, err := tomlSpell(w.Value, string(text[here.start:here.end]))
	if err != nil {
		return splice{}, nil, placed(text, here.start, err)
	}
	if hold.open == '[' && len(hold.kids) > 1 {
		others := slices.Delete(slices.Clone(hold.kids), k, k+1)
		if a, b := kindIn(text, others, w.Value), tomlKind(w.Value); typesClash(a, b) && a != kindOf([]byte(raw)) {
			return splice{}, nil, at(text, here.start, "the list holds values of one kind, %s, and this is a %s", a, b)
		}
	}
	in.Elem, in.Old = raw, string(text[here.start:here.end])
	return splice{At: here.start, End: here.end, With: []byte(raw)}, in, nil
}

// descend looks up a key inside the value v. It returns the enclosing list or inline table, and the member's index k in it;
// k is -1 for an empty key. If a name is missing, it returns the table that lacks it, and the rest of the key.
func descend(text []byte, v tval, steps []Step) (hold tval, k int, rest []Step, err error) {
	k = -1
	for len(steps) > 0 {
		here := v
		if k >= 0 {
			here = hold.kids[k].val
		}
		switch here.open {
		case '[':
			n, ok := steps[0].index()
			if ok && n == len(here.kids) {
				return v, 0, nil, at(text, here.start, "the list has %s, and so no number %d; member = … adds one", counted(n, "member"), n)
			}
			if !ok || n > len(here.kids) {
				return v, 0, nil, at(text, here.start, "the key leads through a list of %s, by %s; they have numbers, from 0",
					counted(len(here.kids), "member"), quote(steps[0].text()))
			}
			hold, k, steps = here, n, steps[1:]
		case '{':
			found := -1
			for i, kid := range here.kids {
				if len(kid.names) <= len(steps) && pathsAgree(partsOf(kid.names), steps) {
					found = i
				}
			}
			if found < 0 {
				return here, -1, steps, nil
			}
			hold, k, steps = here, found, steps[len(here.kids[found].names):]
		default:
			return v, 0, nil, at(text, here.start, "the key leads through a value that is no table, by %s", quote(steps[0].text()))
		}
	}
	return hold, k, nil, nil
}

func partsOf(names []string) []part {
	path := make([]part, len(names))
	for i, n := range names {
		path[i] = part{name: n, place: -1}
	}
	return path
}

// innerKey adds a key to an inline table.
func innerKey(text []byte, hold tval, rest []Step, w Wish, in *innerOp) (splice, *innerOp, error) {
	if w.Absent {
		return splice{}, nil, at(text, hold.start, "the key cannot be taken away: it is made by dotted keys of an inline table")
	}
	for _, kid := range hold.kids {
		if len(kid.names) > len(rest) && pathsAgree(partsOf(kid.names), rest) {
			return splice{}, nil, at(text, kid.start, "it is a table made by dotted keys; declare its keys one by one")
		}
	}
	list, _, err := names(rest)
	if err != nil {
		return splice{}, nil, placed(text, hold.start, err)
	}
	raw, err := tomlSpell(w.newValue(), "")
	if err != nil {
		return splice{}, nil, placed(text, hold.start, err)
	}
	in.Do, in.Elem = doAdd, raw
	between := " = "
	if n := len(hold.kids); n > 0 {
		last := hold.kids[n-1]
		if i := bytes.LastIndexByte(text[last.start:last.val.start], '='); i > 0 && text[last.start+i-1] != ' ' {
			between = "="
		}
	}
	return addKid(text, hold, len(hold.kids), dottedTOML(list)+between+raw), in, nil
}

// innerMember adds a member to a list.
func innerMember(text []byte, list tval, w Wish, in *innerOp) (splice, *innerOp, error) {
	if list.open != '[' {
		return splice{}, nil, at(text, list.start, "it is no list, and so has no members")
	}
	raw, err := tomlSpell(w.Value, "")
	if err != nil {
		return splice{}, nil, placed(text, list.start, err)
	}
	if len(list.kids) > 0 {
		if a, b := kindIn(text, list.kids, w.Value), tomlKind(w.Value); typesClash(a, b) {
			if a != "fraction" || b != "whole number" {
				return splice{}, nil, at(text, list.start, "the list holds values of one kind, %s, and this is a %s", a, b)
			}
			raw += ".0"
		}
	}
	k := len(list.kids)
	if anchor, side := w.anchor(); anchor != nil {
		k = -1
		for i, kid := range list.kids {
			if v, ok := readValue(text[kid.val.start:kid.val.end]); ok && sameValue(v, anchor) {
				k = i
			}
		}
		if k < 0 {
			return splice{}, nil, at(text, list.start, "there is no member to put it %s", side)
		}
		if side == "after" {
			k++
		}
	}
	in.Do, in.Elem = doMember, raw
	return addKid(text, list, k, raw), in, nil
}

// readValue decodes a single TOML value.
func readValue(raw []byte) (any, bool) {
	doc, err := readTOML(append([]byte("v = "), raw...))
	return doc["v"], err == nil
}

// kindIn returns the TOML type that a list expects of a new value. That is the value's own type if some element has that
// type too, and otherwise the type of the first element.
func kindIn(text []byte, kids []tkid, value any) string {
	for _, kid := range kids {
		if kind := kindOf(text[kid.val.start:kid.val.end]); kind == tomlKind(value) {
			return kind
		}
	}
	return kindOf(text[kids[0].val.start:kids[0].val.end])
}

func kindOf(raw []byte) string {
	v, _ := readValue(raw)
	looksLikeFloat := bytes.ContainsAny(raw, ".eE") && !bytes.HasPrefix(raw, []byte("0x"))
	if n, ok := v.(interface{ String() string }); ok && looksLikeFloat && n.String() != "" {
		return "fraction"
	}
	return tomlKind(v)
}

// addKid returns the splice that inserts a member at index k of a list or inline table.
func addKid(text []byte, v tval, k int, raw string) splice {
	if len(v.kids) == 0 {
		inner := text[v.start+1 : v.end-1]
		if len(bytes.Trim(inner, " \t")) > 0 {
			return splice{At: v.start + 1, End: v.start + 1, With: []byte(raw)}
		}
		if v.open == '{' {
			raw = " " + raw + " "
		}
		return splice{At: v.start + 1, End: v.end - 1, With: []byte(raw)}
	}
	lead := leadOf(text, v)
	if k < len(v.kids) {
		return splice{At: v.kids[k].start, End: v.kids[k].start, With: []byte(raw + "," + lead)}
	}
	end := v.kids[len(v.kids)-1].val.end
	if v.comma && strings.Contains(lead, "\n") {
		// Insert after the last member's comma and trailing comment.
		if stop, next := lineEnd(text, end); next < v.end {
			return splice{At: stop, End: stop, With: []byte(lead + raw + ",")}
		}
	}
	return splice{At: end, End: end, With: []byte("," + lead + raw)}
}

// leadOf returns the white space before a new member: a line break and indentation if members are on separate lines,
// and otherwise spaces.
func leadOf(text []byte, v tval) string {
	last := v.kids[len(v.kids)-1]
	start := bytes.LastIndexByte(text[:last.start], '\n') + 1
	if start > v.start && skipBlank(text, start, last.start) == last.start {
		return ending(text, last.start) + string(text[start:last.start])
	}
	if n := len(v.kids); n > 1 {
		between := string(text[v.kids[n-2].val.end:last.start])
		if strings.Trim(between, " ,") == "" {
			return strings.Replace(between, ",", "", 1)
		}
	}
	return " "
}

// removeKid returns the splice that removes member k of a list or inline table.
func removeKid(text []byte, v tval, k int) (splice, error) {
	kid := v.kids[k]
	start := bytes.LastIndexByte(text[:kid.start], '\n') + 1
	stop := skipBlank(text, kid.val.end, len(text))
	if stop < len(text) && text[stop] == ',' {
		stop = skipBlank(text, stop+1, len(text))
	}
	content, next := lineEnd(text, stop)
	startsLine := start > v.start && skipBlank(text, start, kid.start) == kid.start
	endsLine := next < v.end && (stop == content || text[stop] == '#')
	if v.open == '[' && startsLine && endsLine {
		return splice{At: start, End: next}, nil // remove the member's whole lines
	}
	from, to := kid.start, kid.val.end
	switch {
	case k > 0:
		from = v.kids[k-1].val.end
	case len(v.kids) > 1:
		to = v.kids[1].start
	case v.comma:
		to = tomlSpace(text, to) + 1
	}
	between := append(bytes.Clone(text[from:kid.start]), text[kid.val.end:to]...)
	if bytes.IndexByte(between, '#') >= 0 {
		return splice{}, at(text, kid.start, "it cannot be taken away without the comment beside it")
	}
	return splice{At: from, End: to}, nil
}

// peelInner undoes an edit inside a list or inline table that others have changed since.
func peelInner(text []byte, r row, w Wish, o op) []byte {
	v, err := tomlValue(text, r.val, 0)
	if err != nil {
		return text
	}
	hold, k, rest, err := descend(text, v, o.Inner.Steps)
	if err != nil {
		return text
	}
	here := v
	if k >= 0 {
		here = hold.kids[k].val
	}
	var sp splice
	switch o.Inner.Do {
	case doMember:
		err = refuse("it is gone")
		for i := len(here.kids) - 1; i >= 0 && err != nil && len(rest) == 0; i-- {
			if kid := here.kids[i]; string(text[kid.val.start:kid.val.end]) == o.Inner.Elem {
				sp, err = removeKid(text, here, i)
			}
		}
	case doAdd, doSet:
		same := len(rest) == 0 && k >= 0 && string(text[here.start:here.end]) == o.Inner.Elem
		isOtherMember := !same && (w.Member || hold.open != '{')
		if len(rest) > 0 || k < 0 || isOtherMember {
			return text // the member was removed, or another member has its index
		}
		sp = splice{At: here.start, End: here.end, With: []byte(o.Inner.Old)}
		if o.Inner.Do == doAdd {
			sp, err = removeKid(text, hold, k)
		}
	case doCut:
		switch {
		case hold.open != '{':
			return text // the index now refers to another member
		case len(rest) == 0:
			sp = splice{At: hold.kids[k].start, End: here.end, With: []byte(o.Inner.Old)}
		default:
			sp = addKid(text, hold, len(hold.kids), o.Inner.Old)
		}
	}
	if err != nil {
		return text
	}
	return apply(text, sp)
}

// counted returns n and the noun, in the plural unless n is 1.
func counted(n int, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return strconv.Itoa(n) + " " + noun + "s"
}
