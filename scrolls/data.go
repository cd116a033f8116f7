package scrolls

import (
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"
)

// A data block names a value of the host. Who plans a run gives Options.Read, which looks it up. Everybody else loads the
// scroll without a host: then the values are open, and so is whatever is made of them.

// A DataKind is a kind of data block.
type DataKind struct {
	Kind
	// Gives names its values. default stands in for the first.
	Gives []string
	// Sensitive says that its values always are.
	Sensitive bool
	// Unique says that a scroll, with all its modules, has only one block of each identity.
	Unique bool
}

// StandIn is among the names of a datum's values if these only stand in for values that the run will make.
const StandIn = "(stand-in)"

// Protected is among the names of a datum's values if these are from a file that not everybody may read.
const Protected = "(protected)"

// PublicKey names a further value that a sensitive datum may have, and that is not sensitive.
const PublicKey = "public_key"

// A Datum is what one data block read.
type Datum struct {
	Name   string            `json:"name"` // as expressions call it, with the module's path before it
	Glyph  *Glyph            `json:"glyph"`
	Values map[string]string `json:"values"` // nil: they could not be read
	Secret bool              `json:"secret,omitempty"`
	// Why says why they could not be read. With Values, those are the block's default.
	Why string `json:"why,omitempty"`
}

// lacksArguments is the Why of a datum that the host was not asked for.
const lacksArguments = "it depends on data that could not be read"

// FellToDefault reports whether the host was asked and had no answer, so that the default stands in.
func (d *Datum) FellToDefault() bool {
	return d.Values != nil && d.Why != "" && d.Why != lacksArguments
}

// commonData are the arguments of every data block.
var commonData = []Attr{
	{Name: "default", Type: cty.String, Doc: "What stands in where the value cannot be read."},
	{Name: "sensitive", Type: cty.Bool, Doc: "Whether the value is hidden."},
}

// dataName is how a data block is called while names are worked out.
func dataName(steps ...string) string { return "data." + strings.Join(steps, "\x00") }

// dataBlocks lists the data blocks of a module by name.
func (l *loader) dataBlocks(body *hclsyntax.Body) map[string]*hclsyntax.Block {
	all := map[string]*hclsyntax.Block{}
	for _, block := range body.Blocks {
		if block.Type != "data" {
			continue
		}
		known := slices.Sorted(maps.Keys(l.data))
		switch {
		case len(block.Labels) != 2:
			l.fail("Label is missing", `A data block has two labels: data "command" "NAME" { }.`, block.DefRange())
		case l.data[block.Labels[0]] == nil:
			l.fail("Unknown data", fmt.Sprintf("There is no data %q; there are %s.%s", block.Labels[0], strings.Join(known, ", "), didYouMean(block.Labels[0], known)), block.LabelRanges[0])
		case !hclsyntax.ValidIdentifier(block.Labels[1]):
			l.fail("Name is not valid", fmt.Sprintf("The name of a data block is an identifier; %q is not.", block.Labels[1]), block.LabelRanges[1])
		case all[dataName(block.Labels...)] != nil:
			l.clash(block.DefRange(), all[dataName(block.Labels...)].DefRange(), "Duplicate data", fmt.Sprintf("%q is declared already.", block.Labels[1]))
		default:
			all[dataName(block.Labels...)] = block
		}
	}
	return all
}

// datum reads what a data block names. Its value is open where nobody can read it now.
func (l *loader) datum(block *hclsyntax.Block) cty.Value {
	kind := l.data[block.Labels[0]]
	open := cty.UnknownVal(cty.Map(cty.String))
	g := l.glyph(block, kind.kindInfo, block.Labels[1], l.ctx)
	if g == nil {
		return open // the mistake is noted
	}
	name := strings.TrimPrefix(l.in.path+"/data."+strings.Join(block.Labels, "."), "/")
	d := &Datum{Name: name, Glyph: g, Secret: kind.sensitive || g.Attrs["sensitive"] == true || g.hasSensitive()}
	if at := slices.IndexFunc(l.s.Data, func(other *Datum) bool { return other.Glyph.Key == g.Key }); kind.unique && g.Key != "" && at >= 0 {
		l.clash(g.At, l.s.Data[at].Glyph.At, "Duplicate "+kind.Name, fmt.Sprintf(
			"%s and %s have the same %s, and so the same value. Declare it once and pass it on, or give each its own %[3]s.", l.s.Data[at].Name, name, kind.LabelAttr))
		return open
	}
	l.s.Data = append(l.s.Data, d)
	switch {
	case len(g.open) > 0:
		d.Why = lacksArguments
	case l.o.Read == nil:
		d.Why = "nobody looks at the host now"
	default:
		values, err := l.o.Read(g)
		if d.Values = values; err != nil {
			var secrets Secrets
			secrets.Add(g)
			d.Values, d.Why = nil, secrets.RedactMessage(Sentence(err), g.Key)
		}
	}
	if text, ok := g.Attrs["default"].(string); ok && d.Values == nil {
		d.Values = map[string]string{}
		d.Values[kind.gives[0]] = text
	}
	if d.Values == nil {
		l.unread[name] = d.Why
		return open
	}
	return l.datumValue(d, kind)
}

// datumValue returns the values of a datum as an object, with their marks.
func (l *loader) datumValue(d *Datum, kind *dataInfo) cty.Value {
	object := map[string]cty.Value{}
	for _, name := range kind.gives {
		object[name] = cty.StringVal(d.Values[name])
	}
	value := cty.ObjectVal(object)
	_, isProtected := d.Values[Protected]
	switch {
	case d.Secret:
		value = l.declareSecret(value.Mark(sensitive))
	case (isProtected || len(d.Glyph.Withheld) > 0) && d.Glyph.Attrs["sensitive"] != false:
		d.Secret, value = true, l.declareSecret(value.Mark(withheld{}))
	}
	if kind.sensitive {
		value = value.Mark(origin{d})
	}
	if public, ok := d.Values[PublicKey]; ok {
		for name := range object {
			object[name] = value.GetAttr(name)
		}
		object[PublicKey] = cty.StringVal(public)
		return cty.ObjectVal(object)
	}
	return value
}

// dataInfo is a kind of data block with its arguments and values by name.
type dataInfo struct {
	*kindInfo
	gives             []string
	sensitive, unique bool
}

// indexData lists the kinds of data blocks by name.
func indexData(kinds []DataKind) map[string]*dataInfo {
	all := map[string]*dataInfo{}
	for _, k := range kinds {
		k.Attrs = append(slices.Clip(k.Attrs), commonData...)
		info := &kindInfo{Kind: k.Kind, attrs: map[string]*Attr{}, data: true}
		for i := range info.Attrs {
			info.attrs[info.Attrs[i].Name] = &info.Attrs[i]
		}
		all[k.Name] = &dataInfo{info, k.Gives, k.Sensitive, k.Unique}
	}
	return all
}

// leftOpen says whether a value is not known because data could not be read. The leaf that it is for is left out then.
func (l *loader) leftOpen(value cty.Value, expr hcl.Expression) bool {
	if len(l.unread) == 0 || value.IsWhollyKnown() {
		return false
	}
	l.missed = append(l.missed, l.whyOpen(expr)...)
	return true
}

// whyOpen says what could not be read of the data that an expression names, or else of all.
func (l *loader) whyOpen(expr hcl.Expression) []string {
	var why []string
	say := func(name string) {
		if reason, open := l.unread[name]; open {
			why = append(why, name+": "+reason)
		}
	}
	for _, traversal := range expr.Variables() {
		if steps := referenceSteps(traversal); traversal.RootName() == "data" && len(steps) > 1 {
			say(strings.TrimPrefix(l.in.path+"/data."+strings.Join(steps[:2], "."), "/"))
		}
	}
	if len(why) == 0 {
		for _, name := range slices.Sorted(maps.Keys(l.unread)) {
			say(name)
		}
	}
	return why
}

// touchesOpen says whether a value takes part in an expression that is not known since data could not be read.
func (l *loader) touchesOpen(expr hcl.Expression, ctx *hcl.EvalContext) bool {
	if len(l.unread) == 0 || ctx == nil {
		return false
	}
	return slices.ContainsFunc(expr.Variables(), func(traversal hcl.Traversal) bool {
		value, diags := traversal.TraverseAbs(ctx)
		return !diags.HasErrors() && !value.IsWhollyKnown()
	})
}

// lacks makes a leaf one that cannot be planned, if anything of it was open since: glyphs were missed since then. It
// keeps the keys that it declares all the same, and says whether there may be more.
func (l *loader) lacks(leaf *Leaf, since int, unsure bool) {
	why := slices.Compact(slices.Sorted(slices.Values(l.missed[since:])))
	if len(why) == 0 {
		return
	}
	for _, g := range leaf.Glyphs {
		switch {
		case g.Key != "":
			leaf.Held = append(append(leaf.Held, g.Key), g.FormerKeys...)
			if g.MovedFrom != "" {
				leaf.Held = append(leaf.Held, g.MovedFrom)
			}
		default:
			unsure = true
		}
	}
	if l.o.Read == nil { // nobody plans it
		l.s.Open += len(leaf.Glyphs)
		leaf.Glyphs = slices.DeleteFunc(leaf.Glyphs, func(g *Glyph) bool { return len(g.open) > 0 })
		leaf.Checks = slices.DeleteFunc(leaf.Checks, func(g *Glyph) bool { return len(g.open) > 0 })
		l.s.Open -= len(leaf.Glyphs)
		leaf.Held = nil
		return
	}
	leaf.Lacks, leaf.Unsure, leaf.Glyphs, leaf.Checks = strings.Join(why, "; "), unsure, nil, nil
}

// openKey returns the key of a glyph some of whose arguments are open; "" if they may be part of it.
func openKey(g *Glyph, kind *kindInfo) Key {
	key := func(text string) Key {
		attrs := maps.Clone(g.Attrs)
		for _, name := range g.open {
			if attrs[name] = any(text); kind.attrs[name].Type != cty.String {
				attrs[name] = []any{text}
			}
		}
		return kind.KeyOf(attrs)
	}
	if a := key("a"); a == key("b") {
		return a
	}
	return ""
}

// Recall returns what a data block read when the scroll was loaded.
func (s *Scroll) Recall(g *Glyph) (map[string]string, error) {
	for _, d := range s.Data {
		if d.Glyph.Kind == g.Kind && d.Glyph.Label == g.Label && reflect.DeepEqual(d.Glyph.Attrs, g.Attrs) && d.Why == "" {
			return d.Values, nil
		}
	}
	return nil, errors.New("it could not be read")
}
