package adopt

import (
	"context"
	"errors"
	"maps"
	"path"
	"strings"

	"golem/internal/pattern"
	"golem/reconcilers/kinds/compose"
	"golem/reconcilers/kinds/file"
	"golem/reconcilers/port"
	"golem/scrolls"
)

// An Adopted is a glyph that declares an existing resource in its current state.
type Adopted struct {
	Kind  *port.Kind
	Attrs scrolls.Attrs
	// Secret names the attribute to hide because its value was read from a file that is not world-readable, or is "".
	// It is always "" for a file glyph, which gets sensitive = true instead.
	Secret string
}

// Text returns the glyph's HCL block. The block's label is the resource's name, as in user "ada". A resource without a
// name is labelled with its file's base name, or with the name of the setting that it edits.
func (a *Adopted) Text() []byte {
	label := path.Base(pathOf(a.Attrs))
	if a.Kind.LabelAttr != "" {
		label = port.Str(a.Attrs, a.Kind.LabelAttr)
	} else if steps := file.StepTexts(a.Attrs); a.Kind.Name == file.EntryKind.Name && len(steps) > 0 && steps[len(steps)-1] != "" {
		label = steps[len(steps)-1]
	}
	text := argumentsOf(a.Attrs).content
	if isWritable(text) {
		return scrolls.WriteGlyph(a.Kind.Kind, label, a.Attrs, a.Secret)
	}
	// HCL has no escape for "$${", which compose files often contain. So write it as ${"$$"}{ instead.
	attrs, mark := maps.Clone(a.Attrs), port.HashText(text)
	attrs["content"] = doubledSigns().ReplaceAllString(text, mark+"(${1})"+mark+"{")
	block := string(scrolls.WriteGlyph(a.Kind.Kind, label, attrs, a.Secret))
	return []byte(strings.NewReplacer(mark+"(", `${"`, ")"+mark+"{", `"}{`).Replace(block))
}

var doubledSigns = pattern.Of(`([$%]{2,})\{`)

// Adopt returns a glyph that declares an existing resource in its current state. The id is either the resource's name on
// the host, like "ada", or a glyph key, like "user:ada".
func Adopt(ctx context.Context, w *port.World, kind, id string) (adopted *Adopted, err error) {
	defer func() {
		if why, ok := errors.AsType[port.Refusal](err); ok {
			err = &port.AdoptError{Kind: kind, ID: id, Why: string(why)}
		}
	}()
	k := port.KindOf(kind)
	if k.NoAdopt != "" {
		return nil, port.Refuse("%s%s", strings.ToLower(k.NoAdopt[:1]), strings.TrimSuffix(k.NoAdopt[1:], "."))
	}
	adopt := port.TypeOf(k.Sort).Adoption.Adopt
	if adopt == nil {
		return nil, port.Refuse("golem cannot tell how it is")
	}
	if strings.HasPrefix(id, kind+":") && k.Shape == "" {
		id = strings.Join(scrolls.Key(id).Parts(), ":") // keep further colons, as in the package name libc6:i386
	}
	attrs, err := adopt(ctx, w, kind, id)
	if err != nil {
		return nil, err
	}
	if !spellable(map[string]any(attrs)) {
		return nil, port.Refuse("it has a name that cannot be written in a scroll (not UTF-8 in normal form C)")
	}
	if err := port.RefuseFirst(k.Check(attrs)); err != nil {
		return nil, err
	}
	secret, err := secretAttr(ctx, w, kind, attrs)
	return &Adopted{k, attrs, secret}, err
}

// secretAttr returns the attribute to hide, "content" or "value", if it was copied from a file that is not world-readable.
// Otherwise it returns "". It covers region, entry and compose glyphs. Attributes that identify a glyph cannot be hidden,
// because golem prints them everywhere.
func secretAttr(ctx context.Context, w *port.World, kind string, a scrolls.Attrs) (string, error) {
	attr := map[string]string{file.RegionKind.Name: "content", file.EntryKind.Name: "value", compose.Kind.Name: "content"}[kind]
	if _, ok := a[attr]; !ok {
		return "", nil
	}
	file := pathOf(a)
	if kind == compose.Kind.Name {
		files, err := compose.PathsOf(ctx, w, port.Str(a, compose.Kind.LabelAttr))
		if err != nil {
			return "", err
		}
		file = files.ComposeFiles[0]
	}
	at, err := w.Resolve(file, true)
	if err != nil {
		return "", err
	}
	if n, err := w.Look(at.Real); err != nil || n.Mode&0o004 != 0 {
		return "", err
	}
	return attr, nil
}

// spellable reports whether every string in value can be written in a scroll.
func spellable(value any) bool { return scrolls.AllTexts(value, scrolls.Spellable) }
