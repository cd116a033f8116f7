package formats

import "errors"

// Get returns the value at w's key, or the whole list if w.Member is set. The boolean is false if the key does not exist.
// An unreadable value gives a *PlaceError. The text always satisfies a Wish that sets the key to the returned value.
func Get(format string, text []byte, w Wish) (value any, there bool, err error) {
	w.Absent, w.Value, w.Member = false, nil, false
	switch f := Formats[format].(type) {
	case jsonFormat:
		value, there, err = f.get(text, w)
	case yamlFormat:
		value, there, err = f.get(text, w)
	case tomlFormat:
		var doc map[string]any
		if doc, err = readTOML(text); err == nil {
			value, there = tomlGet(doc, w.Steps)
		}
		if there && hasTime(value) {
			err = &PlaceError{Why: "the value there is or has a date or time, which no value of a scroll is"}
		}
	case *lineFormat:
		value, there, err = f.get(text, w)
	default:
		return nil, false, &PlaceError{Why: "the format is not known"}
	}
	if err != nil || !there {
		return nil, false, err
	}
	if w.Value = value; len(w.Steps) == 0 || Formats[format].Holds(text, w) {
		return value, true, nil
	}
	var cannot *PlaceError
	if _, _, err := Formats[format].Put(text, w); errors.As(err, &cannot) && !cannot.Value {
		return nil, false, err
	}
	return nil, false, &PlaceError{Why: "the value there cannot be said in a scroll"}
}

func (f jsonFormat) get(text []byte, w Wish) (any, bool, error) {
	if len(w.Steps) == 0 {
		w.Member = true // read the whole document: f.find only accepts an empty key if Member is set
		path, err := f.find(text, w)
		if err != nil || path.blank {
			return nil, false, err
		}
		s := jsonScan{text: text, at: textStart(text)}
		if err := s.space(); err != nil {
			return nil, false, err
		}
		v, ok := readJSON(text[s.at:])
		return v, ok, nil
	}
	path, err := f.find(text, w)
	if errors.Is(err, errThrough) {
		return nil, false, nil
	}
	if err != nil {
		return nil, false, err
	}
	m := path.member(len(w.Steps))
	if m == nil {
		return nil, false, nil
	}
	v, ok := readJSON(text[m.value:m.end])
	return v, ok, nil
}

func (f yamlFormat) get(text []byte, w Wish) (any, bool, error) {
	docs, err := readYAML(text)
	if err != nil || w.Document >= len(docs) {
		return nil, false, err
	}
	v, there := lookup(docs[w.Document], w.Steps)
	return v, there, nil
}

// get returns the effective value of a key, decoded as a scroll would declare it.
func (d *lineFormat) get(text []byte, w Wish) (any, bool, error) {
	t, err := d.aim(w)
	if err != nil {
		return nil, false, err
	}
	s, err := d.read(text, t)
	if err != nil {
		return nil, false, err
	}
	found := d.matches(s, t)
	if len(found) == 0 {
		return nil, false, nil
	}
	if err := d.checkUnambiguous(s, t); err != nil {
		return nil, false, err
	}
	win := s.rows[found[d.winner(t, found)]]
	if win.bare && d.bare != nil && d.bare(s) {
		return nil, true, nil
	}
	raw := s.raw(win)
	values := []string{unquoted(raw), raw}
	if d == ini {
		text, _ := s.dialect.grammar().read(raw)
		values = append(values, text)
	}
	if s.dialect == composeEnv || s.dialect == pamEnv {
		values[0], _ = s.dialect.readVariable(raw)
	}
	for _, value := range values {
		if !win.bare && d.reads(s, raw, value) {
			return value, true, nil
		}
	}
	return nil, false, at(text, win.keyStart, "the value there cannot be said in a scroll")
}

// unquoted decodes a shell-quoted value, and returns any other value unchanged.
func unquoted(raw string) string {
	if text, ok := readEnv(raw); ok {
		return text
	}
	return raw
}
