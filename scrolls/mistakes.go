package scrolls

import (
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"

	"golem/internal/pattern"
)

// A Mistake is a text of a valid scroll that certainly does not do what it says. It is also one of Scroll.Warnings. The plan
// decides whether it refuses a leaf for the mistake.
type Mistake struct {
	At      Place  `json:"At"`
	Summary string `json:"Summary"`
	What    string `json:"What"`            // one sentence, in lower case and without a full stop
	Cure    string `json:"Cure"`            // the text to write
	Where   string `json:"Where,omitempty"` // where the cure belongs, unless it replaces the text at At
	// Reach lists the blocks whose values depend on the mistake.
	Reach []Reach `json:"Reach,omitempty"`
}

func (m Mistake) warning() PlacedProblem {
	detail := upperFirst(m.What) + ". Write " + m.Cure + withLeadingSpace(m.Where) + "."
	return PlacedProblem{Problem: Problem{Summary: m.Summary, Detail: detail}, At: m.At, NoSnippet: true}
}

// A Reach is a part of a scroll that depends on a mistake: one glyph block, or a whole scroll block.
type Reach struct {
	Module string `json:"Module,omitempty"` // the path of the module's instance; "" for the root
	Scroll string `json:"Scroll,omitempty"` // the path of the scroll block, without the keys of for_each
	Block  Place  `json:"Block,omitzero"`   // the header of the glyphs' block; zero for all blocks
}

var instanceKey = pattern.Of(`\["(?:[^"\\]|\\.)*"\]`)

func (r Reach) hasLeaf(leaf string) bool {
	isWithin := func(path, outer string) bool { return outer == "" || strings.HasPrefix(path+"/", outer+"/") }
	return isWithin(leaf, r.Module) && isWithin(instanceKey().ReplaceAllString(leaf, ""), r.Scroll)
}

// ReachesLeaf reports whether any block of a leaf depends on the mistake. The mistake may also have removed that leaf from the scroll.
func (m Mistake) ReachesLeaf(leaf string) bool {
	return slices.ContainsFunc(m.Reach, func(r Reach) bool { return r.hasLeaf(leaf) })
}

// ReachesGlyph reports whether a declared glyph of a leaf depends on the mistake.
func (m Mistake) ReachesGlyph(leaf string, g *Glyph) bool {
	return slices.ContainsFunc(m.Reach, func(r Reach) bool { return (r.Block == Place{} || r.Block == g.At) && r.hasLeaf(leaf) })
}

// An origin is the expression or the variable of a module whose value a mistake spoils.
type origin struct {
	module   *scope
	at       hcl.Range
	variable string
}

// A loggedMistake is a Mistake whose Reach is yet to be found.
type loggedMistake struct {
	Mistake
	origins map[origin]bool
}

// warnOf records m as a warning, and also as a mistake if it is certain.
func (p *problemLog) warnOf(m Mistake, isCertain bool, origins ...origin) {
	warning := m.warning()
	if p.warnings[warning] = true; !isCertain {
		return
	}
	if p.mistakes[warning] == nil {
		p.mistakes[warning] = &loggedMistake{m, map[origin]bool{}}
	}
	for _, o := range origins {
		p.mistakes[warning].origins[o] = true
	}
}

// tracedMistakes returns the mistakes in source order, each with its Reach.
func (p *problemLog) tracedMistakes(root *scope) (all []Mistake) {
	for _, warning := range p.sortedWarnings() {
		if m := p.mistakes[warning]; m != nil {
			t := mistakeTracer{origins: m.origins, isSpoiled: map[definedName]bool{}}
			t.walk(root, root.body, "")
			m.Reach = t.reach
			all = append(all, m.Mistake)
		}
	}
	return all
}

// A definedName is a name like "local.x" in one module.
type definedName struct {
	module *scope
	name   string
}

// A mistakeTracer follows one mistake through variables, locals, data blocks and outputs, to the blocks that use them.
type mistakeTracer struct {
	origins   map[origin]bool
	isSpoiled map[definedName]bool
	reach     []Reach
}

// walk adds the blocks in body that the mistake reaches. path is that of Reach.Scroll.
func (t *mistakeTracer) walk(module *scope, body *hclsyntax.Body, path string) {
	for _, block := range body.Blocks {
		switch {
		case block.Type == "scroll":
			t.walkScroll(module, block, joinPath(path, block.Labels...))
		case rootBlocks[block.Type] || !t.spoilsBlock(module, block):
		case slices.Contains([]string{"check", "policy", "precondition", "adopt"}, block.Type):
			t.reach = append(t.reach, Reach{Module: module.path, Scroll: path})
		default:
			t.reach = append(t.reach, Reach{module.path, path, block.DefRange()})
		}
	}
}

func (t *mistakeTracer) walkScroll(module *scope, block *hclsyntax.Block, path string) {
	if t.spoilsArguments(module, block, "when", "for_each") {
		t.reach = append(t.reach, Reach{Module: module.path, Scroll: path})
		return
	}
	t.walk(module, block.Body, path)
	for _, name := range slices.Sorted(maps.Keys(module.modules)) {
		if child := module.modules[name]; child != nil && child.includedAt == block.DefRange() {
			t.walk(child, child.body, path)
		}
	}
}

func (t *mistakeTracer) spoilsBlock(module *scope, block *hclsyntax.Block) bool {
	return t.spoilsArguments(module, block, sortedAttrs(block.Body)...) ||
		slices.ContainsFunc(block.Body.Blocks, func(inner *hclsyntax.Block) bool { return t.spoilsBlock(module, inner) })
}

func (t *mistakeTracer) spoilsArguments(module *scope, block *hclsyntax.Block, names ...string) bool {
	return slices.ContainsFunc(names, func(name string) bool {
		attr := block.Body.Attributes[name]
		return attr != nil && t.spoils(module, attr.Expr)
	})
}

// spoils reports whether an expression has the mistake, or refers to a value that depends on it.
func (t *mistakeTracer) spoils(module *scope, expr hclsyntax.Expression) bool {
	for o := range t.origins {
		if o.module == module && o.at.Overlaps(expr.Range()) {
			return true
		}
	}
	return slices.ContainsFunc(expr.Variables(), func(reference hcl.Traversal) bool {
		key := definedName{module, formatReference(reference)}
		if _, isKnown := t.isSpoiled[key]; !isKnown {
			t.isSpoiled[key] = false // a reference to all modules leads back here through their inputs
			t.isSpoiled[key] = t.spoilsReference(module, reference.RootName(), referenceSteps(reference))
		}
		return t.isSpoiled[key]
	})
}

// spoilsReference reports whether the mistake reaches a value with a root like "local", and the names after that root.
func (t *mistakeTracer) spoilsReference(module *scope, root string, steps []string) bool {
	isNamed := func(labels ...string) bool {
		n := min(len(labels), len(steps))
		return slices.Equal(labels[:n], steps[:n])
	}
	switch root {
	case "var":
		return slices.ContainsFunc(module.variables, func(v *variable) bool {
			hasSpoiledInput := func() bool { return v.call != nil && t.spoilsArguments(module.parent, v.call, v.name) }
			return isNamed(v.name) && (t.origins[origin{module: module, variable: v.name}] || hasSpoiledInput())
		})
	case "local", "data":
		return slices.ContainsFunc(module.body.Blocks, func(block *hclsyntax.Block) bool {
			if root == "data" {
				return block.Type == "data" && isNamed(block.Labels...) && t.spoilsBlock(module, block)
			}
			isOther := func(name string) bool { return !isNamed(name) }
			return block.Type == "locals" && t.spoilsArguments(module, block, slices.DeleteFunc(sortedAttrs(block.Body), isOther)...)
		})
	case "scroll":
		for path, child := range module.modules {
			labels := strings.Split(instanceKey().ReplaceAllString(strings.TrimPrefix(path, module.path+"/"), ""), "/")
			isSpoiledOutput := func(block *hclsyntax.Block) bool {
				isRead := len(steps) <= len(labels) || slices.ContainsFunc(block.Labels, func(name string) bool { return slices.Contains(steps, name) })
				return block.Type == "output" && isRead && t.spoilsBlock(child, block)
			}
			if child != nil && isNamed(labels[0]) && slices.ContainsFunc(child.body.Blocks, isSpoiledOutput) {
				return true
			}
		}
	}
	return false
}
