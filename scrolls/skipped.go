package scrolls

import (
	"path"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"
)

// A Skipped is a block or instance that yields no glyph: its when is false, its for_each is empty, or data is unread.
type Skipped struct {
	Kind string `json:"Kind"` // "" for any kind
	Name string `json:"Name"` // the first part of its key; "" for any name
}

// MayDeclare reports whether the block could declare key, which may be unescaped.
func (s Skipped) MayDeclare(key string) bool {
	kind, identity, _ := strings.Cut(Key(key).Typed(), ":")
	if s.Kind != "" && s.Kind != kind {
		return false
	}
	short := strings.TrimSuffix(s.Name, ".service")
	for _, name := range []string{short, short + ".service"} {
		inModule := strings.HasSuffix(identity, "/"+name)
		if identity == name || strings.HasPrefix(identity, name+":") || inModule {
			return true
		}
	}
	return s.Name == ""
}

// recordSkipped adds a block, or the blocks nested in it, to Scroll.Skipped.
func (r *glyphReader) recordSkipped(block *hclsyntax.Block, ctx *hcl.EvalContext) {
	kind := r.kinds[block.Type]
	switch {
	case kind != nil && len(block.Labels) == 1:
		s := Skipped{Kind: kind.Name, Name: firstKeyPart(block, kind, ctx)}
		if kind.Brings != nil && s.Name != "" {
			s.Kind = ""
		}
		r.addSkipped(s)
	case block.Type != "scroll":
	case block.Body.Attributes["source"] != nil: // a skipped module is not loaded, so it might declare any key
		r.addSkipped(Skipped{})
	default:
		for _, inner := range block.Body.Blocks {
			r.recordSkipped(inner, ctx)
		}
	}
}

// recordDisabled counts a block, or an instance of it, whose when is false, and adds it to Scroll.Skipped.
func (r *glyphReader) recordDisabled(block *hclsyntax.Block, ctx *hcl.EvalContext) {
	if r.exprs.module.parent == nil {
		r.disabled++
	} else {
		r.disabledInModules++
	}
	r.recordSkipped(block, ctx)
}

func (r *glyphReader) addSkipped(s Skipped) {
	if !r.isSkipped[s] {
		r.isSkipped[s], r.skipped = true, append(r.skipped, s)
	}
}

// firstKeyPart returns the first part of the key that a block would declare, or "" if that is unknown. It calls no
// functions, since they may read files.
func firstKeyPart(block *hclsyntax.Block, kind *kindInfo, ctx *hcl.EvalContext) string {
	attr, name := firstKeyAttr(block, kind), block.Labels[0]
	switch {
	case attr != nil:
		value, diags := attr.Expr.Value(withoutFunctions(ctx))
		isText := !diags.HasErrors() && !value.IsMarked() && value.Type() == cty.String
		if !isText || !value.IsKnown() || value.IsNull() {
			return ""
		}
		name = value.AsString()
	case kind.attrs["path"] != nil && kind.takesLabel(kind.attrs["path"], name):
	case kind.LabelAttr == "":
		return ""
	}
	if path.IsAbs(name) {
		return path.Clean(name)
	}
	return name
}

// firstKeyAttr returns the argument that has the first part of a block's key, or nil if it is not written.
func firstKeyAttr(block *hclsyntax.Block, kind *kindInfo) *hclsyntax.Attribute {
	if kind.attrs["path"] != nil {
		return block.Body.Attributes["path"]
	}
	return block.Body.Attributes[kind.LabelAttr]
}

// withoutFunctions returns a copy of ctx and its parents with their variables, but no functions.
func withoutFunctions(ctx *hcl.EvalContext) *hcl.EvalContext {
	if ctx == nil {
		return &hcl.EvalContext{}
	}
	own := withoutFunctions(ctx.Parent()).NewChild()
	own.Variables = ctx.Variables
	return own
}
