package scrolls

import (
	"github.com/hashicorp/hcl/v2"
	"github.com/zclconf/go-cty/cty"
)

// hostValue is the language's `host`: the facts, and what the inventory says of the host.
func hostValue(o Options) cty.Value {
	facts := ctyOf(o.Facts)
	if o.Offline {
		facts = opened(facts)
	}
	if o.Member == nil {
		return facts
	}
	all := map[string]cty.Value{}
	for name, fact := range facts.Elements() {
		all[name.AsString()] = fact
	}
	all["name"], all["groups"] = cty.StringVal(o.Member.Name), textTuple(o.Member.Groups)
	return cty.ObjectVal(all)
}

// opened returns facts with their names, and without their values.
func opened(facts cty.Value) cty.Value {
	switch t := facts.Type(); {
	case t.IsPrimitiveType():
		return cty.UnknownVal(t)
	case !t.IsObjectType():
		return cty.DynamicVal
	}
	all := map[string]cty.Value{}
	for name, fact := range facts.Elements() {
		all[name.AsString()] = opened(fact)
	}
	return cty.ObjectVal(all)
}

// offlineReason is why values are open in a load with Options.Offline.
const offlineReason = "there is no connection to it"

// noteOffline remembers an expression whose value only the host could tell.
func (l *loader) noteOffline(expr hcl.Expression, value cty.Value) {
	if l.o.Offline && !value.IsWhollyKnown() {
		l.offline[expr.Range()] = true
	}
}
