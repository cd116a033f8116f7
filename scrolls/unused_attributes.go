package scrolls

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/agext/levenshtein"
	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"
)

// A droppedAttribute is an attribute of a value that the conversion to a variable's type removes.
type droppedAttribute struct {
	path  []string // attribute names, anyElement and indexStep, from the whole value down to the attribute
	owner cty.Type // the object type that lacks the attribute
	// meant is an attribute of owner that has a similar name, and that the value lacks; "" for none.
	meant    string
	isSecret bool // the attribute's name is part of a sensitive value
}

// anyElement stands in a path for each element of a list, set or map.
const anyElement = "\x00"

func (d droppedAttribute) name() string { return d.path[len(d.path)-1] }

// checkAttributes reports the attributes of value that v's type lacks. For a strict variable, any such attribute is an
// error at place. Otherwise such an attribute is a mistake if the value is a literal. A computed object may have other readers,
// so in such an object only a misspelt name is a mistake.
func (r *variableReader) checkAttributes(v *variable, g *variableInput, dropped map[string]droppedAttribute, place hcl.Range) (ok bool) {
	for _, key := range slices.Sorted(maps.Keys(dropped)) {
		d := dropped[key]
		places := v.literalPlaces(g, d.path)
		known := slices.Sorted(maps.Keys(d.owner.AttributeTypes()))
		if v.isStrict {
			hint := cmp.Or(didYouMean(d.name(), known), fmt.Sprintf(" The attributes are: %s.", cmp.Or(strings.Join(known, ", "), "none")))
			r.log.diags = append(r.log.diags, PlacedProblem{
				Problem: Problem{Summary: "Unsupported attribute", Detail: upperFirst(d.describe(v)) + "." + hint},
				At:      append(places, place)[0], NoSnippet: true,
			}.diagnostics()...)
			continue
		}
		if g != nil && g.isShared && r.othersMayRead(v, d.name()) {
			continue
		}
		m := Mistake{Summary: "Attribute is ignored", What: d.describe(v) + ", so golem ignores it", Cure: d.meant, Where: "as its name"}
		if g != nil && g.text != "" {
			m.What += " in " + g.source
		}
		if d.meant == "" {
			m.Cure, m.Where = cmp.Or(strings.Join(known, " or "), "{}"), "in its place, or remove the attribute"
		} else if len(places) == 0 && isSlip(d.name(), d.meant) {
			places = []hcl.Range{place}
		}
		for _, m.At = range places {
			r.log.warnOf(m, true, origin{module: r.exprs.module, variable: v.name})
		}
	}
	return !v.isStrict || len(dropped) == 0
}

// describe says that the type lacks the attribute. It omits the attribute's name if that is part of a sensitive value.
func (d droppedAttribute) describe(v *variable) string {
	if v.secret || d.isSecret {
		return fmt.Sprintf("the sensitive value of %q has an attribute that the variable's type lacks", v.name)
	}
	return fmt.Sprintf("the type of the variable %q has no attribute %q", v.name, d.name())
}

// isSlip reports whether two names differ by swapped letters, by their case, or by one letter more. "host", "hosts" and "post" do not.
func isSlip(given, meant string) bool {
	isPlural := given == meant+"s" || meant == given+"s"
	hasOneLetterMore := !isPlural && len(given) != len(meant) && levenshtein.Distance(given, meant, nil) == 1
	return hasOneLetterMore || isTransposition(given, meant) || strings.EqualFold(given, meant)
}

// likeliestUnset returns the attribute of typ that an object lacks and whose name is closest to name, or "".
func likeliestUnset(name string, typ cty.Type, object cty.Value) string {
	unset := maps.Clone(typ.AttributeTypes())
	for key := range object.Elements() {
		delete(unset, key.AsString())
	}
	return Likeliest(name, slices.Collect(maps.Keys(unset)))
}

// collectDropped adds the attributes of value that typ lacks to dropped, once for each path.
func collectDropped(value cty.Value, typ cty.Type, path []string, dropped map[string]droppedAttribute) {
	value, marks := value.Unmark()
	if !hasElements(value) || typ == cty.DynamicPseudoType {
		return
	}
	hasNames, index := value.Type().IsObjectType() || value.Type().IsMapType(), 0
	for key, element := range value.Elements() {
		element = element.WithMarks(marks)
		switch {
		case typ.IsCollectionType():
			collectDropped(element, typ.ElementType(), append(path, anyElement), dropped)
		case typ.IsTupleType() && index < typ.Length():
			collectDropped(element, typ.TupleElementType(index), append(path, indexStep(index)), dropped)
		case !typ.IsObjectType() || !hasNames: // the conversion will fail
		case typ.HasAttribute(key.AsString()):
			collectDropped(element, typ.AttributeType(key.AsString()), append(path, key.AsString()), dropped)
		default:
			whole := append(slices.Clone(path), key.AsString())
			dropped[strings.Join(whole, ".")] = droppedAttribute{whole, typ, likeliestUnset(key.AsString(), typ, value), len(marks) > 0}
		}
		index++
	}
}

// indexStep stands in a path for one element of a tuple type.
func indexStep(index int) string { return fmt.Sprint(anyElement, index) }

func hasElements(value cty.Value) bool {
	return value.IsKnown() && !value.IsNull() && value.CanIterateElements()
}

// literalPlaces returns the places where the variable's value has the attribute at path in a literal object.
func (v *variable) literalPlaces(g *variableInput, path []string) []hcl.Range {
	switch {
	case g == nil:
		return literalKeys(v.block.Body.Attributes["default"].Expr, path)
	case g.text != "": // a flag or the environment has no position
		return []hcl.Range{v.block.DefRange()}
	case g.isShared && g.value != cty.NilVal: // expr is the whole vars argument of an inventory
		return literalKeys(g.expr, append([]string{v.name}, path...))
	}
	return literalKeys(g.expr, path)
}

// shapeKeepingFuncs are the functions whose result has the elements of their arguments.
var shapeKeepingFuncs = []string{"merge", "concat", "tolist", "toset", "tomap", "sensitive"}

// literalKeys returns the positions of the keys at path in the object literals that make up expr.
func literalKeys(expr hcl.Expression, path []string) (all []hcl.Range) {
	if len(path) == 0 {
		return nil
	}
	switch e := expr.(type) {
	case *hclsyntax.ParenthesesExpr:
		return literalKeys(e.Expression, path)
	case *conditional:
		return append(literalKeys(e.TrueResult, path), literalKeys(e.FalseResult, path)...)
	case *forLoop:
		if !e.Group {
			return literalKeys(e.ValExpr, path[1:])
		}
	case *hclsyntax.FunctionCallExpr:
		if slices.Contains(shapeKeepingFuncs, e.Name) {
			for _, arg := range e.Args {
				all = append(all, literalKeys(arg, path)...)
			}
		}
	default:
		return keysInCollection(expr, path)
	}
	return all
}

// keysInCollection is literalKeys for a list or an object in HCL or JSON. Any other expression has no keys.
func keysInCollection(expr hcl.Expression, path []string) (all []hcl.Range) {
	elements, _ := hcl.ExprList(expr)
	for i, element := range elements {
		if path[0] == anyElement || path[0] == indexStep(i) {
			all = append(all, literalKeys(element, path[1:])...)
		}
	}
	items, _ := hcl.ExprMap(expr)
	for _, item := range items {
		switch {
		case path[0] != anyElement && path[0] != constantText(item.Key):
		case len(path) == 1:
			all = append(all, item.Key.Range())
		default:
			all = append(all, literalKeys(item.Value, path[1:])...)
		}
	}
	return all
}

// constantText returns the value of an expression that is a constant string, and "" for any other.
func constantText(expr hcl.Expression) string {
	value, diags := expr.Value(nil)
	if diags.HasErrors() || value.IsNull() || value.Type() != cty.String {
		return ""
	}
	return value.AsString()
}
