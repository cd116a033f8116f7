package adopt

import (
	"context"
	"errors"
	"path"
	"strings"

	"golem/reconcilers"
	"golem/reconcilers/paths"
	"golem/reconcilers/port"
	"golem/scrolls"
)

// An Adopted is a glyph that declares what is there.
type Adopted struct {
	Kind  *port.Kind
	Attrs scrolls.Attrs
	// Secret is the attribute whose value not everybody may read on the host; "" for none. A file
	// says so by itself.
	Secret string
}

// Text returns the block of the glyph. Its label is the attribute that names the thing, or else a short
// name for people.
func (a *Adopted) Text() []byte {
	label := path.Base(port.Str(a.Attrs, "path"))
	if a.Kind.LabelAttr != "" {
		label = port.Str(a.Attrs, a.Kind.LabelAttr)
	} else if steps := paths.StepTexts(a.Attrs); a.Kind.Name == paths.EntryKind.Name && len(steps) > 0 && steps[len(steps)-1] != "" {
		label = steps[len(steps)-1]
	}
	return scrolls.WriteGlyph(a.Kind.Kind, label, a.Attrs, a.Secret)
}

// Key returns the glyph's key.
func (a *Adopted) Key() scrolls.Key { return a.Kind.KeyOf(a.Attrs) }

// Adopt returns the glyph of a kind that declares a thing as it is. id is the thing's name on the host, or
// its key.
func Adopt(ctx context.Context, w *port.World, kind, id string) (adopted *Adopted, err error) {
	defer func() {
		if why, ok := errors.AsType[port.Refusal](err); ok {
			err = &port.AdoptError{Kind: kind, ID: id, Why: string(why)}
		}
	}()
	k := reconcilers.KindOf(kind)
	if k.NoAdopt != "" {
		return nil, port.Refuse("%s%s", strings.ToLower(k.NoAdopt[:1]), strings.TrimSuffix(k.NoAdopt[1:], "."))
	}
	adopter, ok := reconcilers.Reconcilers[k.Sort].(port.Adopter)
	if !ok {
		return nil, port.Refuse("golem cannot tell how it is")
	}
	if strings.HasPrefix(id, kind+":") && k.Shape == "" {
		id = strings.Join(scrolls.Key(id).Parts(), ":") // a package may have an architecture
	}
	attrs, err := adopter.Adopt(ctx, w, kind, id)
	if err != nil {
		return nil, err
	}
	if !spellable(map[string]any(attrs)) {
		return nil, port.Refuse("it has a name that cannot be written in a scroll (not UTF-8 in normal form C)")
	}
	if err := port.RefuseFirst(k.Check(attrs)); err != nil {
		return nil, err
	}
	secret, err := secretAttr(w, kind, attrs)
	return &Adopted{k, attrs, secret}, err
}

// secretAttr returns the attribute that holds a part of a file which not everybody may read; "" for none.
// Keys are shown everywhere, so what is in one cannot be secret.
func secretAttr(w *port.World, kind string, a scrolls.Attrs) (string, error) {
	attr := map[string]string{paths.RegionKind.Name: "content", paths.EntryKind.Name: "value"}[kind]
	if _, ok := a[attr]; !ok {
		return "", nil
	}
	at, err := w.Resolve(port.Str(a, "path"), true)
	if err != nil {
		return "", err
	}
	if n, err := w.Look(at.Real); err != nil || n.Mode&0o004 != 0 {
		return "", err
	}
	return attr, nil
}

// spellable says whether a scroll can hold every text in a value.
func spellable(value any) bool { return scrolls.AllTexts(value, scrolls.Spellable) }
