package edits

import (
	"encoding/json"
	"maps"
	"path"
	"reflect"
	"slices"
	"strings"

	"golem/reconcilers/kinds/file"
	"golem/reconcilers/kinds/file/formats"
	"golem/reconcilers/port"
	"golem/scrolls"
)

// documentFormat returns "json", "yaml" or "toml" according to the file's extension, or "".
func documentFormat(file string) string {
	return map[string]string{".json": "json", ".yaml": "yaml", ".yml": "yaml", ".toml": "toml"}[path.Ext(file)]
}

// documentEntries returns an entry for each value that differs between two JSON, YAML or TOML documents.
func documentEntries(file, was, now string) ([]Edit, bool) {
	format := documentFormat(file)
	read := func(text string) (map[string]any, bool) {
		if format == "json" {
			var object map[string]any
			d := json.NewDecoder(strings.NewReader(text))
			d.UseNumber()
			err := d.Decode(&object)
			return object, err == nil && object != nil
		}
		value, _, err := formats.Get(format, []byte(text), formats.Wish{})
		_, hasMore, _ := formats.Get(format, []byte(text), formats.Wish{Document: 1})
		object, isObject := value.(map[string]any)
		isOneDocument := format != "yaml" || !hasMore
		return object, err == nil && isObject && isOneDocument
	}
	before, isDocument := read(was)
	after, isDocumentStill := read(now)
	if !isDocument || !isDocumentStill {
		return nil, false
	}
	all := differences(file, nil, before, after)
	made, ok := putAll(all, was)
	result, _ := read(made)
	return all, ok && reflect.DeepEqual(result, after)
}

// differences returns an entry for each value that differs between two objects.
func differences(file string, steps []string, before, after map[string]any) []Edit {
	var all []Edit
	both := maps.Clone(after)
	maps.Copy(both, before)
	for _, name := range slices.Sorted(maps.Keys(both)) {
		key := append(slices.Clone(steps), name)
		old, wasThere := before[name]
		value, isThere := after[name]
		oldObject, wasObject := old.(map[string]any)
		object, isObject := value.(map[string]any)
		_, hasEmptyName := object[""] // an entry's key cannot contain an empty name
		hasNamedMembers := isObject && len(object) > 0 && !hasEmptyName
		switch {
		case !isThere:
			all = append(all, newEntry(file, key, "absent", true))
		case wasThere && reflect.DeepEqual(old, value):
		case hasNamedMembers && (wasObject || !wasThere):
			all = append(all, differences(file, key, oldObject, object)...)
		default:
			all = append(all, newEntry(file, key, "value", value))
		}
	}
	return all
}

func newEntry(at string, steps []string, attr string, value any) Edit {
	a := scrolls.Attrs{"path": at, "key": port.AnyList(steps), attr: value}
	if !slices.ContainsFunc(steps, func(step string) bool { return step == "" || strings.ContainsAny(step, ". ") }) {
		a["key"] = strings.Join(steps, ".")
	}
	if len(steps) == 1 && strings.HasPrefix(at, "/etc/sysctl.") { // sysctl names contain dots, which do not mean nesting
		a["key"] = steps[0]
	}
	if isRedis(at) {
		a["format"] = "keyword"
	}
	return Edit{&file.EntryKind, steps[len(steps)-1], a}
}

func isRedis(file string) bool {
	return slices.Contains([]string{"redis.conf", "valkey.conf"}, path.Base(file))
}

// A setting identifies one key in one section.
type setting struct{ section, name string }

// split parses a row into its setting and its raw value.
func (r row) split() (s setting, raw string) {
	bare := strings.TrimPrefix(strings.TrimSpace(r.text), "export ")
	name, raw, assigns := strings.Cut(bare, "=")
	isInINISection := r.section != "" && !strings.Contains(r.section, " ")
	isKeyword := !assigns || (len(strings.Fields(name)) > 1 && !isInINISection)
	if at := strings.IndexAny(bare, " \t"); isKeyword && at > 0 {
		name, raw = bare[:at], bare[at:]
	}
	return setting{r.section, strings.TrimSpace(name)}, strings.TrimSpace(raw)
}

// settingsOf returns the values of each setting, and the settings in order.
func settingsOf(text string) (values map[setting][]string, order []setting) {
	values = map[setting][]string{}
	for _, r := range rowsOf(text) {
		if r.isHead {
			continue
		}
		s, raw := r.split()
		if values[s] == nil {
			order = append(order, s)
		}
		values[s] = append(values[s], raw)
	}
	return values, order
}

// entriesAndLines returns an entry for each changed setting where possible, and line glyphs for the other changes.
func entriesAndLines(file, was, now string) ([]Edit, bool) {
	before, oldOrder := settingsOf(was)
	after, order := settingsOf(now)
	var entries []Edit
	done := map[setting]bool{}
	for _, s := range slices.Concat(order, oldOrder) {
		if done[s] || slices.Equal(before[s], after[s]) {
			continue
		}
		if e, ok := entryFor(file, s, before[s], after[s], now); ok {
			done[s] = true
			if !e.holds(was) {
				entries = append(entries, e)
			}
		}
	}
	others := func(text string) []row {
		return slices.DeleteFunc(rowsOf(text), func(r row) bool {
			s, _ := r.split()
			return r.isHead || done[s]
		})
	}
	withEntries, ok := putAll(entries, was)
	if !ok || len(done) == 0 {
		return nil, false
	}
	lines := lineEdits(file, withEntries, now, textsOf(others(withEntries)), textsOf(others(now)))
	made, ok := putAll(lines, withEntries)
	areKept := !slices.ContainsFunc(entries, func(e Edit) bool { return !e.holds(made) })
	return append(entries, lines...), ok && areKept && slices.Equal(others(made), others(now))
}

// entryFor returns the entry glyph that declares a setting's current value. It returns false if the setting occurs several
// times, because a program may use all the values or only one. redis is an exception, since golem knows its rules.
func entryFor(file string, s setting, before, after []string, now string) (Edit, bool) {
	overrides := isRedis(file) && len(after) > 0
	if (len(before) > 1 || len(after) > 1) && !overrides {
		return Edit{}, false
	}
	keys := [][]string{{s.section, s.name}}
	if s.section == "" {
		keys = [][]string{{s.name}, {"", s.name}}
	}
	for _, key := range keys {
		if len(after) == 0 {
			if e := newEntry(file, key, "absent", true); e.holds(now) {
				return e, true
			}
			continue
		}
		for _, value := range readings(after[len(after)-1]) {
			if e := newEntry(file, key, "value", value); e.holds(now) {
				return e, true
			}
		}
	}
	return Edit{}, false
}

// readings returns the ways to parse a setting's raw value: with and without its quotes and its trailing comment.
// The form without both comes first.
func readings(raw string) []any {
	if raw == "" {
		return []any{"", nil}
	}
	bare, _, _ := strings.Cut(strings.ReplaceAll(raw, " ;", " #"), " #")
	var all []any
	for _, text := range []string{strings.TrimSpace(bare), raw} {
		if n := len(text); n >= 2 && strings.Contains(`"'`, text[:1]) && text[n-1] == text[0] {
			all = append(all, text[1:n-1])
		}
		all = append(all, text)
	}
	return all
}
