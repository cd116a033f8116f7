package scrolls

import (
	"fmt"
	"maps"
	"slices"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"
)

var adoptArguments = []string{"key", "for_each", "when"}

// An adoption is one instance of an adopt block: it names an existing resource that golem takes over.
type adoption struct {
	key Key
	at  Place // position of the key argument
}

// readAdoptBlock reads an adopt block. markAdopted looks up its keys later, once all glyphs are known.
func (t *treeReader) readAdoptBlock(block *hclsyntax.Block) {
	t.log.rejectLabels(block, "An adopt block has no label: its key says what is adopted.")
	t.log.rejectBlocks(block.Body, "An adopt block has no blocks in it.")
	for _, name := range sortedAttrs(block.Body) {
		if slices.Contains(adoptArguments, name) {
			continue
		}
		hint := suggestArgument(name, adoptArguments)
		if name == "to" || name == "id" {
			hint = " A key says both which glyph it is and what on the host."
		}
		t.log.fail("Unsupported argument", fmt.Sprintf("An adopt block has no argument %q.%s", name, hint), block.Body.Attributes[name].NameRange)
	}
	attr := block.Body.Attributes["key"]
	if attr == nil {
		t.log.fail("Missing argument", `An adopt block needs the argument "key": the key of a glyph, like key = "file:/etc/motd".`, block.DefRange())
		return
	}
	for _, i := range t.exprs.instances(block) {
		if i.isDisabled {
			continue
		}
		key, ok := t.adoptedKey(attr, i.ctx)
		if !ok {
			return // the other instances would repeat the error
		}
		t.adoptions = append(t.adoptions, adoption{key, attr.Expr.Range()})
	}
}

func (t *treeReader) adoptedKey(attr *hclsyntax.Attribute, ctx *hcl.EvalContext) (Key, bool) {
	value, ok := t.exprs.evalPublic(attr.Expr, ctx)
	if !ok {
		return "", false
	}
	switch {
	case value.IsMarked():
		t.log.fail("Key is sensitive", "A key is shown everywhere, so it cannot come from a sensitive value.", attr.Expr.Range())
	case value.IsNull() || value.Type() != cty.String || !value.IsKnown():
		t.log.fail("Wrong type of value", fmt.Sprintf("The key of what is adopted is a text; %s is given.", describeValue(value)), attr.Expr.Range())
	default:
		return Key(value.AsString()), true
	}
	return "", false
}

// markAdopted sets Glyph.Adopt on the glyphs that adopt blocks name, and reports invalid adoptions.
func (c *keyChecker) markAdopted(adoptions []adoption) {
	if len(adoptions) == 0 {
		return
	}
	byKey := map[Key]*Glyph{}
	for _, g := range glyphsOf(c.leaves) {
		byKey[g.Key] = g
	}
	for _, a := range adoptions {
		g := byKey[a.key]
		switch {
		case g == nil:
			c.failUndeclaredAdoption(a, slices.Collect(maps.Keys(byKey)))
		case c.kinds[g.Kind].NoAdopt != "":
			c.log.fail("Cannot be adopted", c.kinds[g.Kind].NoAdopt, a.at)
		case g.Adopt && a.at == *g.AdoptAt:
			c.log.fail("Adopted twice", fmt.Sprintf("for_each says %s for several of its keys. Let the key hold what tells them apart.", a.key), a.at)
		case g.Adopt:
			c.log.failConflict(a.at, *g.AdoptAt, "Adopted twice", fmt.Sprintf("There is an adopt block for %s already. Remove one of the two.", a.key))
		default:
			g.Adopt, g.AdoptAt = true, &a.at
		}
	}
	for _, g := range glyphsOf(c.leaves) { // several leaves may declare a key; mark all their glyphs
		g.Adopt, g.AdoptAt = byKey[g.Key].Adopt, byKey[g.Key].AdoptAt
	}
}

func (c *keyChecker) failUndeclaredAdoption(a adoption, declared []Key) {
	keys := make([]string, len(declared))
	for i, key := range declared {
		keys[i] = string(key)
	}
	kind := a.key.Kind()
	switch {
	case len(a.key.Parts()) == 0:
		c.log.fail("Not a key", fmt.Sprintf("%q is not a key: that is a kind, a colon and what the host calls the thing, like \"file:/etc/motd\".%s", a.key, didYouMean(string(a.key), keys)), a.at)
	case c.kinds[kind] == nil:
		c.log.fail("Not a key", fmt.Sprintf("There is no kind %q.%s", kind, c.kinds.suggestKind(kind)), a.at)
	default:
		c.log.fail("Adopted key is not declared", fmt.Sprintf("An adopt block is about a glyph, and no glyph here has the key %s.%s Declare what is there; golem adopt prints how.", a.key, didYouMean(string(a.key), keys)), a.at)
	}
}
