package single

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"golem/internal/phrases"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/state"
)

// Capture implements port.Reconciler. It does nothing unless the Resource has that hook, because the step itself
// holds the state that an undo needs.
func (r Reconciler[S]) Capture(ctx context.Context, w *port.World, store port.Store, turns []*port.Turn) error {
	if r.hooks.Capture == nil {
		return nil
	}
	_, err := each(turns, func(c Change[S]) error { return r.hooks.Capture(ctx, w, store, c) })
	return err
}

// Enact implements port.Reconciler.
func (r Reconciler[S]) Enact(ctx context.Context, w *port.World, store port.Store, turns []*port.Turn) (int, error) {
	defer w.Forget()
	return each(turns, func(c Change[S]) error { return r.own.Enact(ctx, w, store, c) })
}

// each calls do for each turn that changes the host. On an error, it returns the index of the failed turn.
func each[S any](turns []*port.Turn, do func(Change[S]) error) (failed int, err error) {
	for i, t := range turns {
		k, ok := t.Work.(*Work[S])
		if !ok || !t.Acts {
			continue
		}
		k.Change.Step = t.Step
		if err := do(k.Change); err != nil {
			return i, err
		}
		if t.Step.Stays != "" { // the removal left part of the resource on the host
			t.Remains = []port.Remain{{Name: t.Resource, Why: t.Step.Stays}}
		}
	}
	return -1, nil
}

// Undo implements port.Reconciler.
func (r Reconciler[S]) Undo(ctx context.Context, w *port.World, store port.Store, s *state.Step) error {
	c, acts, err := r.Inverse(s)
	if err != nil || !acts {
		return err
	}
	defer w.Forget()
	w.Forget()
	return r.own.Enact(ctx, w, store, c)
}

// Inverse returns the change that undoes a step, and whether the step changed anything on the host.
func (r Reconciler[S]) Inverse(s *state.Step) (c Change[S], acts bool, err error) {
	if len(s.Inverse) == 0 {
		return c, false, nil
	}
	c = Change[S]{Resource: s.Resource, Reverse: true, Undo: true, Step: s}
	for _, part := range s.Glyphs {
		c.old = part.Old
		if c.Glyph = part.New; c.Glyph == nil {
			c.Glyph = part.Old
		}
	}
	if len(s.Glyphs) == 0 && s.Before != nil && len(s.Before.Layers) > 0 {
		c.old = s.Before.Layers[0].Glyph
	}
	err = json.Unmarshal(s.Inverse, &c.To)
	if err == nil {
		err = json.Unmarshal(s.Expect, &c.From)
	}
	if err != nil {
		return c, false, fmt.Errorf("read the step on %s %s: %w", r.kind.Sort, s.Resource, err)
	}
	return c, r.sight(c.From) != r.sight(c.To), nil // if they are equal, the step changed only the record
}

// Foresee implements port.Reconciler.
func (r Reconciler[S]) Foresee(ctx context.Context, w *port.World, s *state.Step) error {
	c, acts, err := r.Inverse(s)
	if err == nil && acts {
		r.foresee(w, s.Resource, c.To)
	}
	return err
}

// Stays is a part of the port.ResourceType.
func (r Reconciler[S]) Stays(s *state.Step, whole bool) string {
	if r.hooks.Stays == nil || s.Stays != "" {
		return s.Stays
	}
	c, acts, err := r.Inverse(s)
	if err != nil || !acts {
		return "" // Undo reports the error
	}
	return r.hooks.Stays(c, whole)
}

// TellFound is a part of the port.ResourceType. It formats a resource's redacted JSON state as prose, like "home /root, shell /bin/sh".
func (r Reconciler[S]) TellFound(shown json.RawMessage) string {
	var is any
	numbers := json.NewDecoder(bytes.NewReader(shown))
	numbers.UseNumber()
	if err := numbers.Decode(&is); err != nil {
		return string(shown)
	}
	return cmp.Or(words(is), "nothing")
}

// words formats a JSON value as prose, like "home /root, shell /bin/sh". It omits empty fields.
func words(value any) string {
	switch v := value.(type) {
	case nil, bool:
		return ""
	case []any:
		var all []string
		for _, one := range v {
			all = append(all, words(one))
		}
		return phrases.AndList(all)
	case map[string]any:
		var parts []string
		for _, name := range slices.Sorted(maps.Keys(v)) {
			text := words(v[name])
			name = strings.ReplaceAll(name, "_", " ")
			if text != "" || v[name] == true {
				parts = append(parts, strings.TrimSpace(name+" "+text))
			}
		}
		return strings.Join(parts, ", ")
	}
	return fmt.Sprint(value)
}

// ShowFound is a part of the port.ResourceType.
func (r Reconciler[S]) ShowFound(rec *state.Record) json.RawMessage {
	var s S
	if json.Unmarshal(rec.Found, &s) != nil {
		return host.Encode("something this golem cannot read")
	}
	return host.Encode(r.own.Show(s))
}
