package scrolls

import (
	"fmt"
	"maps"
	"slices"

	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"

	"golem/internal/phrases"
)

// This file implements data "scroll" "NAME" {}, which has the outputs of an earlier scroll in the host's list. The load evaluates
// that scroll, too, so the outputs are those of this run, and not of the last one.

// scrollData is the first label of such a block.
const scrollData = "scroll"

// earlierScrolls holds the scrolls that one call of Load has evaluated for their outputs, by path.
type earlierScrolls map[string]*Scroll

// readScrollBlock returns the object of a data "scroll" block. It is unknown after an error.
func (r *dataReader) readScrollBlock(block *hclsyntax.Block) cty.Value {
	label := block.Labels[1]
	name := joinPath(r.exprs.module.path, "data."+scrollData+"."+label)
	if len(block.Body.Attributes)+len(block.Body.Blocks) > 0 {
		r.log.fail("Unsupported argument", `A data "scroll" block is empty. Its second label is the name of the scroll.`, block.DefRange())
		return cty.DynamicVal
	}
	isOnlyChecked := r.opts.Read == nil || r.opts.AllowUnset
	if r.opts.Member == nil && isOnlyChecked {
		r.unknown.readErrors[name] = "no inventory says which scrolls come before this one"
		return cty.DynamicVal
	}
	earlier, why := r.loadEarlier(label)
	if earlier == nil {
		r.log.fail("Scroll cannot be read", why, block.LabelRanges[1])
		return cty.DynamicVal
	}
	r.exprs.files.digest.addSum(scrollData, label, earlier.Digest)
	outputs := r.exprs.secrets.declare(earlier.outputsForOthers())
	if !outputs.IsWhollyKnown() {
		r.unknown.readErrors[name] = "an output of the scroll " + label + " is not known yet"
	}
	return cty.ObjectVal(map[string]cty.Value{"outputs": outputs})
}

// loadEarlier returns the named scroll, or nil and the reason.
func (r *dataReader) loadEarlier(name string) (_ *Scroll, why string) {
	paths := r.opts.Member.AllScrolls()
	own := slices.IndexFunc(paths, func(path string) bool { return IsSameFile(path, r.exprs.files.source) })
	if own < 0 {
		return nil, "This scroll is in no list of scrolls for this host, so none comes before it. Name both in scrolls = [ … ] of the inventory."
	}
	o := *r.opts
	o.Name, o.LeftOut, o.Preview = "", nil, nil
	var before []string
	for i, path := range paths {
		if i == own {
			o.Member, o.Read = nil, nil // so that a later scroll's computed name does not lead back here
			continue
		}
		switch found, err := ReadName(path, o); {
		case err != nil && i < own:
			return nil, fmt.Sprintf("The earlier scroll %s has a mistake. Correct that first; golem validate shows it.", path)
		case found == name && i > own:
			return nil, fmt.Sprintf("The scroll %q comes after this one in the list of %s. Only an earlier scroll has outputs for it.", name, r.opts.Member.Name)
		case found == name:
			return o.loadOnce(path)
		case i < own:
			before = append(before, found)
		}
	}
	if len(before) == 0 {
		return nil, fmt.Sprintf("%s has no scroll %q, and none before this one.", r.opts.Member.Name, name)
	}
	return nil, fmt.Sprintf("%s has no scroll %q before this one, only %s.%s", r.opts.Member.Name, name, phrases.AndList(before), didYouMean(name, before))
}

func (o Options) loadOnce(path string) (_ *Scroll, why string) {
	if s := o.earlier[path]; s != nil {
		return s, ""
	}
	s, err := Load(path, o)
	if err != nil {
		return nil, fmt.Sprintf("The scroll %s does not load. Correct that first; golem plan shows why.", path)
	}
	if o.earlier != nil {
		o.earlier[path] = s
	}
	return s, ""
}

// outputsForOthers returns the scroll's outputs with only the marks that hide a value. A hidden value is unknown while one of the
// scroll's secrets has not been generated for good.
func (s *Scroll) outputsForOthers() cty.Value {
	hasStandIn := slices.ContainsFunc(s.Data, func(d *Datum) bool { return d.Values[StandIn] != "" })
	outputs := map[string]cty.Value{}
	for name, value := range s.outputs.AsValueMap() {
		plain, marked := value.UnmarkDeepWithPaths()
		for i := range marked {
			marked[i].Marks = maps.Clone(marked[i].Marks)
			maps.DeleteFunc(marked[i].Marks, func(mark any, _ struct{}) bool { return mark != sensitive && mark != (withheldMark{}) })
		}
		if outputs[name] = plain.MarkWithPaths(marked); hasStandIn && len(marked) > 0 {
			outputs[name] = cty.UnknownVal(plain.Type())
		}
	}
	return cty.ObjectVal(outputs)
}
