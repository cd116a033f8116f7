package scrolls

import (
	"errors"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"

	"golem/internal/pattern"
)

// This file finds the keys that a scroll may lack only because a data block has fallen to its default. It loads the scroll
// once more without the defaults, so that everything which depends on such a block is unknown.

// Undecided describes keys that the scroll might declare if some data blocks could be read.
type Undecided struct {
	Data []string `json:"Data"`          // the names of those blocks
	Key  Key      `json:"Key,omitempty"` // if set, only this key is meant
	// Scroll is the path of the leaf with the keys, or of a scroll block above it; "" for any leaf.
	Scroll string `json:"Scroll,omitempty"`
	Kind   string `json:"Kind,omitempty"` // "" for any kind
	Part   string `json:"Part,omitempty"` // a text that each of the keys contains
}

func (u Undecided) covers(leaf string, key Key) bool {
	if u.Key != "" {
		return key == u.Key
	}
	isInScroll := u.Scroll == "" || leaf == u.Scroll || strings.HasPrefix(leaf, u.Scroll+"/") || strings.HasPrefix(leaf, u.Scroll+"[")
	return isInScroll && (u.Kind == "" || u.Kind == key.Kind()) && strings.Contains(key.Typed(), u.Part)
}

// DefaultsBehind returns the names of the data blocks whose defaults may be the reason why a leaf no longer declares key.
func (s *Scroll) DefaultsBehind(leaf string, key Key) []string {
	for _, u := range s.Undecided {
		if u.covers(leaf, key) {
			return u.Data
		}
	}
	return nil
}

// loadWithUndecided loads a scroll, and sets Scroll.Undecided. It reads no data block twice.
func loadWithUndecided(o Options, load func(Options) (*Scroll, error)) (*Scroll, error) {
	s, err := load(o)
	if err != nil || o.Read == nil {
		return s, err
	}
	var fallen []string
	for _, d := range s.Data {
		if d.FellToDefault() {
			fallen = append(fallen, d.Name)
		}
	}
	if fallen == nil {
		return s, nil
	}
	o.Read, o.ignoresDefaults = s.Recall, true
	without, err := load(o)
	switch {
	case errors.As(err, new(*Diagnostics)): // a policy, for example, cannot be unknown
		s.Undecided = []Undecided{{Data: fallen}}
	case err != nil:
		return nil, err
	default:
		s.Undecided = s.undecidedIn(without.Leaves, fallen)
	}
	return s, nil
}

// undecidedIn returns the keys that the leaves of a load without defaults may declare, and that s does not name.
func (s *Scroll) undecidedIn(leaves []*Leaf, fallen []string) (all []Undecided) {
	isNamed := map[Key]bool{}
	for _, g := range s.Glyphs() {
		for _, key := range append([]Key{g.Key, g.MovedFrom}, g.FormerKeys...) {
			isNamed[key] = true
		}
	}
	for _, leaf := range leaves {
		data := slices.DeleteFunc(slices.Clone(fallen), func(name string) bool { return !leaf.LacksData(name) })
		if len(data) == 0 {
			data = fallen // the leaf uses them through another data block
		}
		for _, key := range leaf.Held {
			if !isNamed[key] {
				all = append(all, Undecided{Data: data, Key: key})
			}
		}
		if leaf.Unsure && len(leaf.openBlocks) == 0 {
			all = append(all, Undecided{Data: data, Scroll: leaf.Path})
		}
		for _, u := range leaf.openBlocks {
			u.Data, u.Scroll = data, leaf.Path
			all = append(all, u)
		}
	}
	return all
}

// LacksData reports whether the data block with this name is one of the reasons in l.Lacks.
func (l *Leaf) LacksData(name string) bool { return strings.Contains("; "+l.Lacks, "; "+name+": ") }

// verbatimPart matches the texts that no kind respells in a key.
var verbatimPart = pattern.Of(`^(/[\w-][\w.-]*)*/?$|^[a-z0-9_-]+$`)

// recordOpenBlock notes a block of glyphs whose keys are unknown. ctx need not have the block's each.
func (r *glyphReader) recordOpenBlock(block *hclsyntax.Block, kind *kindInfo, ctx *hcl.EvalContext) {
	if !r.opts.ignoresDefaults || kind.isCheck {
		return
	}
	part := firstKeyPart(block, kind, ctx)
	if attr := firstKeyAttr(block, kind); part == "" && attr != nil {
		ctx = withoutFunctions(ctx).NewChild()
		ctx.Variables = map[string]cty.Value{"each": eachValue(cty.UnknownVal(cty.String), cty.DynamicVal)}
		value, diags := attr.Expr.Value(ctx)
		if !diags.HasErrors() && !value.IsMarked() && value.Type() == cty.String && !value.IsKnown() {
			part = value.Range().StringPrefix()
		}
	}
	if !verbatimPart().MatchString(part) {
		part = ""
	}
	r.openBlocks = append(r.openBlocks, Undecided{Kind: kind.Name, Part: part})
}
