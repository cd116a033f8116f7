package scrolls

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2/hclsyntax"
)

// kindInfo is a Kind with its attributes indexed by name.
type kindInfo struct {
	Kind
	attrs   map[string]*Attr
	isCheck bool // a kind of check, not of glyph
	isData  bool // a kind of data block
}

// withArticle names the kind for a message, like "an apt" or "A tcp check". article is "a" or "A".
func (k *kindInfo) withArticle(article string) string {
	if strings.ContainsRune("aeio", rune(k.Name[0])) || (k.isCheck && k.Name == "http") {
		article += "n"
	}
	if k.isCheck {
		return article + " " + k.Name + " check"
	}
	if k.isData {
		return article + fmt.Sprintf(" data %q block", k.Name)
	}
	return article + " " + k.Name
}

// takesLabel reports whether an argument defaults to a block's label.
func (k *kindInfo) takesLabel(spec *Attr, label string) bool {
	return spec.Name == k.LabelAttr || (spec.FromLabel && strings.HasPrefix(label, "/"))
}

// lacksInstanceNames reports whether a block has a for_each, but only its label to name the resource.
func (k *kindInfo) lacksInstanceNames(block *hclsyntax.Block) bool {
	isNamedByLabel := k.LabelAttr != "" && !k.Divided && block.Body.Attributes[k.LabelAttr] == nil
	return isNamedByLabel && block.Body.Attributes["for_each"] != nil
}

// isNeeded reports whether every glyph must have the argument.
func (a *Attr) isNeeded() bool { return a.Required || a.FromLabel }

// problemsOf returns the result of Kind.Check, if the kind has one.
func (k *kindInfo) problemsOf(g *Glyph) []Problem {
	if k.Check == nil {
		return nil
	}
	return k.Check(g.Attrs)
}

// A kindIndex holds the kinds of glyphs, or those of checks, by name.
type kindIndex map[string]*kindInfo

func indexKinds(kinds []Kind) kindIndex {
	all := kindIndex{}
	for i := range kinds {
		info := &kindInfo{Kind: kinds[i], attrs: map[string]*Attr{}}
		for j := range info.Attrs {
			info.attrs[info.Attrs[j].Name] = &info.Attrs[j]
		}
		all[info.Name] = info
	}
	return all
}

func indexChecks(kinds []Kind) kindIndex {
	all := indexKinds(kinds)
	for _, check := range all {
		check.isCheck = true
	}
	return all
}

func (k kindIndex) isKey(text string) bool {
	return strings.Contains(text, ":") && k[Key(text).Kind()] != nil
}

// suggestKind returns a hint for an unknown block type: the closest match, or the list of kinds.
func (k kindIndex) suggestKind(given string) string {
	if hint := blockHint(given); hint != "" {
		return hint
	}
	kinds := slices.Sorted(maps.Keys(k))
	if meant := didYouMean(given, append(kinds, "scroll", "policy", "variable", "locals", "adopt", "precondition")); meant != "" {
		return meant
	}
	return fmt.Sprintf(" The kinds are %s.", strings.Join(kinds, ", "))
}

// appendWithImplied appends g to all, together with the glyphs that it implies (see Kind.Brings).
func (k kindIndex) appendWithImplied(all []*Glyph, g *Glyph) []*Glyph {
	kind := k[g.Kind]
	if kind.Brings == nil {
		return append(all, g)
	}
	var after []*Glyph
	for _, b := range kind.Brings(g.Attrs) {
		switch {
		case b.Joins:
		case b.After:
			after = append(after, k.impliedGlyph(g, b))
		default:
			all = append(all, k.impliedGlyph(g, b))
		}
	}
	return append(append(all, g), after...)
}

// impliedGlyph builds a glyph that g implies (see Kind.Brings). It inherits g's position, protect and on_undeclare.
func (k kindIndex) impliedGlyph(g *Glyph, b Brought) *Glyph {
	own := k[b.Kind]
	with := &Glyph{
		Kind: own.Name, Version: own.Version, Key: own.KeyOf(b.Attrs), Label: g.Label, Attrs: b.Attrs, At: g.At,
		Protect: g.Protect, OnUndeclare: g.OnUndeclare, Each: g.Each, Leaf: g.Leaf,
	}
	if len(g.Secret) > 0 && !b.Public { // any attribute may derive from g's sensitive values
		with.Secret, with.SecretParts, with.SecretPieces = slices.Sorted(maps.Keys(b.Attrs)), g.SecretParts, g.SecretPieces
	}
	return with
}
