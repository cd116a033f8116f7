package edit

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"golem/reconcilers/kinds/file/formats"
	"golem/reconcilers/port"
	"golem/scrolls"
)

// entrySteps splits an entry's key, like "a.b.c", into its components. If the key is invalid, it returns an error message.
func entrySteps(a scrolls.Attrs) (steps []formats.Step, why string) {
	switch key := a["key"].(type) {
	case string:
		if key == "" {
			return nil, `The key is empty. Write a list, ["", "name"], for a name before the first section of an INI file.`
		}
		for name := range strings.SplitSeq(key, ".") {
			if name == "" {
				return nil, fmt.Sprintf("%q is split at its dots and has an empty step. Write a list where a step holds a dot or is empty: [\"a.b\", \"c\"].", key)
			}
			steps = append(steps, formats.Step{Name: name})
		}
	case []any:
		for i, step := range key {
			switch step := step.(type) {
			case string:
				steps = append(steps, formats.Step{Name: step})
			case json.Number:
				n, err := strconv.Atoi(string(step))
				if err != nil || n < 0 {
					return nil, fmt.Sprintf("Step %d is %s. The members of a list are numbered from 0.", i+1, step)
				}
				steps = append(steps, formats.Step{Index: n, Place: true})
			case map[string]any:
				format, isMiddleStep := FormatOf(a), i == 1 && len(key) == 3
				switch {
				case len(step) == 0:
					return nil, fmt.Sprintf("Step %d is empty. It chooses an item by its fields, like { name = \"web\" }.", i+1)
				case format == "env" || format == "keyword":
					return nil, fmt.Sprintf("Step %d chooses an item by its fields, and this format has no items.", i+1)
				case format == "ini" && !isMiddleStep:
					return nil, fmt.Sprintf("Step %d chooses a section by the keys in it. Such a step stands between a section's "+
						"name and a key: [\"Peer\", { PublicKey = \"…\" }, \"AllowedIPs\"].", i+1)
				}
				steps = append(steps, formats.Step{Where: step})
			default:
				return nil, fmt.Sprintf("Step %d is neither a name nor a number.", i+1)
			}
		}
	default:
		return nil, `A key is a string, like "a.b", or a list of steps, like ["a", 0, "b.c"].`
	}
	return steps, ""
}

// StepTexts returns the components of an entry's key as text.
func StepTexts(a scrolls.Attrs) []string {
	steps, _ := entrySteps(a)
	texts := make([]string, len(steps))
	for i, step := range steps {
		switch texts[i] = step.Name; {
		case step.Place:
			texts[i] = strconv.Itoa(step.Index)
		case step.Where != nil:
			var pairs []string
			for _, name := range slices.Sorted(maps.Keys(step.Where)) {
				pairs = append(pairs, name+"="+MemberText(step.Where[name]))
			}
			texts[i] = strings.Join(pairs, ",")
		}
	}
	return texts
}

// partOf returns an entry's "prefix", "word" or "member" argument as text, or false if it has none of them.
func partOf(args entryArguments) (string, bool) {
	if args.hasPrefix {
		return args.prefix + "*", true
	}
	if args.hasWord {
		return args.word, true
	}
	return MemberText(args.member), args.hasMember
}

// MemberText formats a list member for use in a glyph's key. It returns a string unchanged, unless the string is valid
// JSON. All other values are encoded as JSON.
func MemberText(v any) string {
	if text, ok := v.(string); ok && !json.Valid([]byte(text)) {
		return text
	}
	var b bytes.Buffer
	enc := json.NewEncoder(&b)
	enc.SetEscapeHTML(false)
	if err := enc.Encode(v); err != nil {
		panic(fmt.Sprintf("spell a member: %v", err)) // arguments only contain JSON values
	}
	return strings.TrimSuffix(b.String(), "\n")
}

// MemberOf returns the value that MemberText formats as text.
func MemberOf(text string) any {
	var v any
	d := json.NewDecoder(strings.NewReader(text))
	d.UseNumber()
	if !json.Valid([]byte(text)) || d.Decode(&v) != nil {
		return text
	}
	return v
}

func entryIdentity(a scrolls.Attrs) []string {
	args := entryArgumentsOf(a)
	parts := []string{args.path, strings.Join(StepTexts(a), "\x00")}
	if args.document > 0 {
		parts = append(parts, "document "+strconv.Itoa(args.document))
	}
	if part, ok := partOf(args); ok {
		parts = append(parts, part)
	}
	return parts
}

// entryKey returns the glyph's key, like entry:/p:a.b.c or entry:/p:a.b.c:[MEMBER]. A document number other than 0
// follows the path.
func entryKey(a scrolls.Attrs) scrolls.Key {
	args := entryArgumentsOf(a)
	parts := []string{args.path}
	if args.document > 0 {
		parts = append(parts, "document "+strconv.Itoa(args.document))
	}
	key := scrolls.MakeKey("entry", parts...).Steps(StepTexts(a)...)
	if part, ok := partOf(args); ok {
		key = key.Member(part)
	}
	return key
}

// canonicalEntry normalizes an entry's arguments for its content id: the key becomes a list, and the format is explicit.
func canonicalEntry(a scrolls.Attrs) scrolls.Attrs {
	c := port.Without(a, "validate")
	if steps, why := entrySteps(a); why == "" {
		list := make([]any, len(steps))
		for i, step := range steps {
			switch list[i] = step.Name; {
			case step.Place:
				list[i] = json.Number(strconv.Itoa(step.Index))
			case step.Where != nil:
				list[i] = step.Where
			}
		}
		c["key"] = list
	}
	c["format"] = FormatOf(a)
	args := entryArgumentsOf(a)
	if !args.absent {
		delete(c, "absent")
	}
	if args.document == 0 {
		delete(c, "document")
	}
	return c
}
