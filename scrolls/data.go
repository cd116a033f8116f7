package scrolls

import (
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"
)

// A data block reads a value from the host through Options.Read. Callers that do not plan a run leave Read nil. The
// block's values are then unknown, and so is every value computed from them.

// A DataKind is a kind of data block.
type DataKind struct {
	Kind
	// Gives names the values that the block returns. If the read fails, the block's default supplies the first one.
	Gives []string
	// Sensitive marks all values of the block as sensitive.
	Sensitive bool
	// Unique allows only one block for each key in a scroll, including its modules.
	Unique bool
}

// StandIn is present as a key in Datum.Values if the values are placeholders for a secret that is not generated yet.
// Its text is empty if an apply would generate the secret. Otherwise the secret is postponed, and the text says until when.
// Each glyph or check that derives from a postponed secret has an OutputUse whose Hash is StandIn.
const StandIn = "(stand-in)"

// Protected is present as a key in Datum.Values if the values come from a file that is not world-readable.
const Protected = "(protected)"

// PublicKey is the key of an optional entry in Datum.Values that is public even if the datum is sensitive.
const PublicKey = "public_key"

// A Datum is the result of reading one data block.
type Datum struct {
	Name   string            `json:"name"` // the name used in expressions, prefixed with the module's path
	Glyph  *Glyph            `json:"glyph"`
	Values map[string]string `json:"values"` // nil if the read failed and there is no default
	Secret bool              `json:"secret,omitempty"`
	// Why is the reason why the block was not read, or "". Values then holds the block's default, if it has one.
	Why string `json:"why,omitempty"`
}

// unknownArgumentsReason is the Datum.Why of a block that was not read because its arguments are unknown.
const unknownArgumentsReason = "it depends on data that could not be read"

// FellToDefault reports whether reading from the host failed, so that the block's default is used.
func (d *Datum) FellToDefault() bool {
	return d.Values != nil && d.Why != "" && d.Why != unknownArgumentsReason
}

// commonDataAttrs are the arguments of every data block.
var commonDataAttrs = []Attr{
	{Name: "default", Type: cty.String, Doc: "What stands in where the value cannot be read."},
	{Name: "sensitive", Type: cty.Bool, Doc: "Whether the value is hidden."},
}

// dataName returns the name of a data block in a definitionEvaluator.
func dataName(steps ...string) string { return "data." + strings.Join(steps, "\x00") }

// A dataReader evaluates data blocks, and reads their values from the host.
type dataReader struct {
	opts    *Options
	log     *problemLog
	unknown *unknownValues
	exprs   *evaluator
	glyphs  *glyphReader

	dataKinds map[string]*dataInfo
	all       []*Datum // Scroll.Data
}

func newDataReader(e *evaluator, glyphs *glyphReader) *dataReader {
	r := &dataReader{opts: e.opts, log: e.log, unknown: e.unknown, exprs: e, glyphs: glyphs, dataKinds: indexData(e.opts.Data)}
	glyphs.usesDefaultsForHost = r.usesDefaultsForHost
	return r
}

func (r *dataReader) dataBlocks(body *hclsyntax.Body) map[string]*hclsyntax.Block {
	all := map[string]*hclsyntax.Block{}
	for _, block := range body.Blocks {
		if block.Type != "data" {
			continue
		}
		known := slices.Sorted(slices.Values(append(slices.Collect(maps.Keys(r.dataKinds)), scrollData)))
		switch {
		case len(block.Labels) != 2:
			r.log.fail("Label is missing", `A data block has two labels: data "command" "NAME" { }.`, block.DefRange())
		case !slices.Contains(known, block.Labels[0]):
			r.log.fail("Unknown kind of data block", fmt.Sprintf("There is no data %q; there are %s.%s", block.Labels[0], strings.Join(known, ", "), didYouMean(block.Labels[0], known)), block.LabelRanges[0])
		case !hclsyntax.ValidIdentifier(block.Labels[1]):
			r.log.fail("Name is not valid", fmt.Sprintf("The name of a data block is an identifier; %q is not.", block.Labels[1]), block.LabelRanges[1])
		case all[dataName(block.Labels...)] != nil:
			r.log.failConflict(block.DefRange(), all[dataName(block.Labels...)].DefRange(), "Duplicate data", fmt.Sprintf("%q is declared already.", block.Labels[1]))
		default:
			all[dataName(block.Labels...)] = block
		}
	}
	return all
}

// readDataBlock evaluates a data block and reads its values from the host. The result is unknown if they cannot be read
// and there is no default.
func (r *dataReader) readDataBlock(block *hclsyntax.Block) cty.Value {
	if block.Labels[0] == scrollData {
		return r.readScrollBlock(block)
	}
	kind := r.dataKinds[block.Labels[0]]
	unknown := cty.UnknownVal(cty.Map(cty.String))
	glyphs, ok := r.glyphs.evalGlyphs(block, kind.kindInfo, block.Labels[1], r.exprs.ctx)
	if !ok || r.unknown.followsError { // after an error, the block's program could get a value that a validation has refused
		return unknown
	}
	g := glyphs[0]
	name := strings.TrimPrefix(r.exprs.module.path+"/data."+strings.Join(block.Labels, "."), "/")
	d := &Datum{Name: name, Glyph: g, Secret: kind.sensitive || g.Attrs["sensitive"] == true || g.hasSensitive()}
	if at := slices.IndexFunc(r.all, func(other *Datum) bool { return other.Glyph.Key == g.Key }); kind.unique && g.Key != "" && at >= 0 {
		r.log.failConflict(g.At, r.all[at].Glyph.At, "Duplicate "+kind.Name, fmt.Sprintf(
			"%s and %s have the same %s, and so the same value. Declare it once and pass it on, or give each its own %[3]s.", r.all[at].Name, name, kind.LabelAttr))
		return unknown
	}
	r.all = append(r.all, d)
	hint := ""
	switch {
	case len(g.unknownAttrs) > 0:
		d.Why = unknownArgumentsReason
	case r.opts.Read == nil:
		d.Why = "nobody looks at the host now"
	default:
		values, err := r.opts.Read(g)
		if d.Values = values; err != nil {
			var secrets Secrets
			secrets.Add(g)
			d.Values, d.Why = nil, secrets.RedactMessage(Sentence(err), g.Key)
			if !kind.sensitive {
				hint = fmt.Sprintf(" golem reads data before it changes the host. If the scroll itself provides the data, give the block at %s:%d a default.", g.At.Filename, g.At.Start.Line)
			}
		}
	}
	isRefused := len(g.Exposures) > 0 && r.opts.Read != nil // a default would hide the refusal
	if text, ok := g.Attrs["default"].(string); ok && d.Values == nil && !isRefused && !r.opts.ignoresDefaults {
		d.Values = map[string]string{}
		d.Values[kind.valueNames[0]] = text
		r.opts.Preview.addNote("%s has its default here.", name)
	}
	if d.Values == nil {
		r.unknown.readErrors[name] = d.Why + hint
		if (d.Secret && r.opts.Preview != nil) || (kind.sensitive && r.opts.Validating) {
			return previewSecretData(kind)
		}
		return unknown
	}
	r.exprs.noteStandIns(block, d)
	return r.datumValue(d, kind)
}

// datumValue converts d.Values to a cty object, marked as sensitive or withheld where needed. It may set d.Secret.
func (r *dataReader) datumValue(d *Datum, kind *dataInfo) cty.Value {
	object := map[string]cty.Value{}
	for _, name := range kind.valueNames {
		object[name] = cty.StringVal(d.Values[name])
	}
	value := cty.ObjectVal(object)
	_, isProtected := d.Values[Protected]
	switch {
	case d.Secret:
		value = r.exprs.secrets.declare(value.Mark(sensitive))
	case (isProtected || len(d.Glyph.Withheld) > 0) && d.Glyph.Attrs["sensitive"] != false:
		d.Secret, value = true, r.exprs.secrets.declare(value.Mark(withheldMark{}))
	}
	if kind.sensitive {
		value = value.Mark(secretOrigin{d})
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

// dataInfo is a DataKind with its attributes indexed by name.
type dataInfo struct {
	*kindInfo
	valueNames        []string
	sensitive, unique bool
}

func indexData(kinds []DataKind) map[string]*dataInfo {
	all := map[string]*dataInfo{}
	for _, k := range kinds {
		k.Attrs = append(slices.Clip(k.Attrs), commonDataAttrs...)
		info := &kindInfo{Kind: k.Kind, attrs: map[string]*Attr{}, isData: true}
		for i := range info.Attrs {
			info.attrs[info.Attrs[i].Name] = &info.Attrs[i]
		}
		all[k.Name] = &dataInfo{info, k.Gives, k.Sensitive, k.Unique}
	}
	return all
}

// Recall returns the values that a data block read when the scroll was loaded.
func (s *Scroll) Recall(g *Glyph) (map[string]string, error) {
	for _, d := range s.Data {
		isSameBlock := d.Glyph.Kind == g.Kind && d.Glyph.Label == g.Label && reflect.DeepEqual(d.Glyph.Attrs, g.Attrs)
		if isSameBlock && d.Why == "" {
			return d.Values, nil
		}
	}
	return nil, errors.New("it could not be read")
}

// usesDefaultsForHost reports whether the current module is loaded without a host, and uses a data block's default. A
// precondition or a refusal cannot be judged from such a default.
func (r *dataReader) usesDefaultsForHost() bool {
	return r.opts.Read == nil && slices.ContainsFunc(r.all, func(d *Datum) bool {
		return d.Values != nil && strings.HasPrefix(d.Name, joinPath(r.exprs.module.path, "data."))
	})
}
