package scrolls

import (
	"github.com/hashicorp/hcl/v2"
	"github.com/zclconf/go-cty/cty"
)

// hostValue returns the `host` object: the host's facts, plus its name and groups from the inventory.
func hostValue(o Options) cty.Value {
	facts := toCty(o.Facts)
	if o.Offline {
		facts = unknownFacts(facts)
	}
	if o.Member == nil && !o.Offline {
		return facts
	}
	all := map[string]cty.Value{}
	for name, fact := range facts.Elements() {
		all[name.AsString()] = fact
	}
	if isTest, ok := o.Facts["test"].(bool); ok { // the caller knows this fact without a connection
		all["test"] = cty.BoolVal(isTest)
	}
	if o.Member != nil {
		all["name"], all["groups"] = cty.StringVal(o.Member.Name), stringTuple(o.Member.Groups)
	}
	return cty.ObjectVal(all)
}

// unknownFacts returns an object with the structure of facts, in which every value is unknown.
func unknownFacts(facts cty.Value) cty.Value {
	switch t := facts.Type(); {
	case t.IsPrimitiveType():
		return cty.UnknownVal(t)
	case !t.IsObjectType():
		return cty.DynamicVal
	}
	all := map[string]cty.Value{}
	for name, fact := range facts.Elements() {
		all[name.AsString()] = unknownFacts(fact)
	}
	return cty.ObjectVal(all)
}

// offlineReason explains why values are unknown under Options.Offline.
const offlineReason = "there is no connection to it"

// excuseIfUnknown records that an expression is unknown under Options.Offline or after an error, so that errors about its
// value are suppressed.
func (e *evaluator) excuseIfUnknown(expr hcl.Expression, value cty.Value) {
	if (e.opts.Offline || e.unknown.followsError) && !e.unknown.isWhollyKnown(value) {
		e.unknown.excusedExprs[expr.Range()] = true
	}
}
