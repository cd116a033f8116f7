package scrolls

import (
	"slices"

	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"

	"golem/scrolls/funcs"
)

// This file traces the secrets that a run will not generate, in the way that output_uses.go traces outputs. A glyph or
// check that derives from such a secret gets an OutputUse whose Module is the data block's name, and whose Hash is StandIn.

// noteStandIns records the postponed secrets that a data block's values derive from: its own, and those in its arguments.
func (e *evaluator) noteStandIns(block *hclsyntax.Block, d *Datum) {
	marks := cty.ValueMarks{}
	if d.Values[StandIn] != "" {
		e.hasStandIns, marks[funcs.TraceMark{Module: d.Name, Hash: StandIn}] = true, struct{}{}
	}
	if !e.hasStandIns {
		return
	}
	for _, attr := range block.Body.Attributes {
		for _, use := range onlyStandIns(appendUses(nil, "", e.trace(attr.Expr, e.ctx))) {
			marks[funcs.TraceMark{Module: use.Module, Hash: StandIn}] = struct{}{}
		}
	}
	e.module.standIns[dataName(block.Labels...)] = marks
}

// traceData stores the traced copy of the object `data`.
func (e *evaluator) traceData(data cty.Value) {
	if !e.hasStandIns {
		return
	}
	for kind, blocks := range data.AsValueMap() {
		members := blocks.AsValueMap()
		for label, value := range members {
			members[label] = value.WithMarks(e.module.standIns[dataName(kind, label)])
		}
		e.setTraced(e.module.ctx, "data", kind, cty.ObjectVal(members))
	}
}

func onlyStandIns(uses []OutputUse) []OutputUse {
	return slices.DeleteFunc(uses, func(use OutputUse) bool { return use.Hash != StandIn })
}
