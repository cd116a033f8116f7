package formats

import "maps"

// foreseeTOML saves parsing a large text again after an edit has replaced one value. It parses only the new value, puts
// it into a copy of the old decoded document, and caches the result for the edited text.
func foreseeTOML(out []byte, before map[string]any, w Wish, value []byte) {
	if len(out) < largeTOML || w.Member || w.Absent {
		return
	}
	alone, err := parsedTOML(append([]byte("v = "), value...))
	if err != nil || len(alone) != 1 {
		return // parsing the whole text will report the error
	}
	if after, ok := withTOML(before, w.Steps, alone["v"]).(map[string]any); ok {
		tomlTexts.remember(nil, out, after)
	}
}

// withTOML returns v with the value at an existing key replaced, or nil if the key does not exist. The result shares
// unchanged parts with v.
func withTOML(v any, steps []Step, value any) any {
	if len(steps) == 0 {
		return value
	}
	switch in := v.(type) {
	case map[string]any:
		name := steps[0].text()
		if was, there := in[name]; there {
			if changed := withTOML(was, steps[1:], value); changed != nil {
				in = maps.Clone(in)
				in[name] = changed
				return in
			}
		}
	case []any:
		if i, ok := steps[0].index(); ok && i >= 0 && i < len(in) {
			if changed := withTOML(in[i], steps[1:], value); changed != nil {
				in = append([]any{}, in...)
				in[i] = changed
				return in
			}
		}
	}
	return nil
}
