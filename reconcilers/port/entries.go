package port

import (
	"maps"
	"reflect"
	"slices"

	"golem/internal/phrases"
	"golem/scrolls"
)

// NoteEntries describes map arguments that have sensitive values, because the plan shows no diff for them. It appends
// a remark to c.Reason, like "env has the sensitive TOKEN" for a new glyph, or "env changes in TOKEN".
func NoteEntries(c *Change, old, next *scrolls.Glyph) {
	attrs := slices.Collect(maps.Keys(next.SecretEntries))
	if old != nil {
		for attr := range old.SecretEntries {
			if !slices.Contains(next.Secret, attr) { // its last sensitive value goes
				attrs = append(attrs, attr)
			}
		}
	}
	slices.Sort(attrs)
	for _, attr := range attrs {
		secret := next.SecretEntries[attr]
		if old == nil {
			c.AddNote(attr + " has the sensitive " + phrases.AndList(secret))
			continue
		}
		was, is := Object(old.Attrs, attr), Object(next.Attrs, attr)
		mayName := !slices.Contains(old.Secret, attr) || old.SecretEntries[attr] != nil
		var changed []string
		for name := range is {
			if !reflect.DeepEqual(was[name], is[name]) {
				changed = append(changed, name)
			}
		}
		for name := range was {
			if _, stays := is[name]; !stays && mayName {
				changed = append(changed, name)
			}
		}
		if len(changed) > 0 {
			slices.Sort(changed)
			c.AddNote(attr + " changes in " + phrases.AndList(changed))
		}
	}
}
