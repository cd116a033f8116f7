package scrolls

import (
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"
	ctyjson "github.com/zclconf/go-cty/cty/json"
)

// A VariableValue is the value that a host gets for one variable.
type VariableValue struct {
	Name string
	JSON []byte // nil if the value is sensitive
	// Source is the inventory's block that sets the value, like "group web", or else a flag, an environment variable, or
	// "default". It is empty for a file of variables. File is the path of the file that has the value, if any.
	Source, File string
	// WhyOmitted is the reason why no scroll can use the value, or "". JSON is nil then.
	WhyOmitted string
}

// ListVariables returns the variables that o.Member gets from the inventory, and those of the scroll at path that have a
// value, sorted by name. path may be "". unread lists the encrypted files that were skipped for lack of a key.
// o.Offline must be set. A scroll with wrong values is no error, since the list helps to find them.
func ListVariables(path string, o Options) (values []VariableValue, unread []string, err error) {
	o.AllowUnset = true
	whole := newLoader(o)
	if path != "" {
		if _, err := whole.run(func() error { return whole.evaluatePath(path) }); errors.Is(err, context.Canceled) {
			return nil, nil, err
		}
	}
	l := newLoader(o)
	list := &variableLister{variableReader: l.variables, secrets: whole.exprs.secrets, known: map[string]*variable{}}
	_, err = l.run(func() error {
		values, err = list.list(path)
		return err
	})
	return values, list.unread, err
}

type variableLister struct {
	*variableReader
	secrets *secretTracker // of a whole load, which knows the values that reach a module's sensitive variable
	known   map[string]*variable
	unread  []string
}

func (l *variableLister) list(path string) (values []VariableValue, err error) {
	var autoFiles []string
	if path != "" {
		var root *hclsyntax.Body
		if root, autoFiles, err = l.files.parseScroll(path); root == nil {
			return nil, err
		}
		l.exprs.enterRoot(l.files.dir, root)
		for _, v := range l.declareVariables(root) {
			l.known[v.name] = v
		}
	}
	l.declareFromInventory(autoFiles)
	inputs, err := l.collectInputs(l.known, autoFiles)
	if err != nil {
		return nil, err
	}
	for _, name := range slices.Sorted(maps.Keys(l.known)) {
		if listed, ok := l.describe(l.known[name], inputs[name]); ok {
			values = append(values, listed)
		}
	}
	return values, nil
}

// declareFromInventory adds the host's variables that the scroll does not declare, and notes the files that it cannot
// decrypt. It leaves errors to collectInputs.
func (l *variableLister) declareFromInventory(autoFiles []string) {
	var names []string
	for _, file := range slices.Concat(autoFiles, l.opts.VarFiles) {
		l.readUnlessLocked(file)
	}
	for _, source := range l.opts.Member.vars {
		names = slices.AppendSeq(names, maps.Keys(source.values))
		for _, file := range source.files {
			attrs, _ := newLoader(Options{}).variables.parseVarFile(file, l.readUnlessLocked(file), true)
			for _, attr := range attrs {
				names = append(names, attr.Name)
			}
		}
	}
	for _, name := range names {
		if l.known[name] == nil {
			l.known[name] = &variable{name: name}
		}
	}
}

func (l *variableLister) readUnlessLocked(file string) []byte {
	src, sealed, _ := l.files.readVariables(file)
	if sealed && l.opts.Identity == "" {
		l.unread = append(l.unread, file)
	}
	return src
}

// describe returns false for a variable without a value. g is nil if nothing sets the variable.
func (l *variableLister) describe(v *variable, g *variableInput) (listed VariableValue, ok bool) {
	listed.Name = v.name
	var value cty.Value
	hasDefault := v.block != nil && v.block.Body.Attributes["default"] != nil
	switch {
	case g == nil && !hasDefault:
		return listed, false
	case g != nil && g.whyUnusable != "":
		listed.File, listed.WhyOmitted = g.source, g.whyUnusable
		return listed, true
	case g == nil:
		listed.Source, listed.File = "default", v.block.DefRange().Filename
		value, _ = v.block.Body.Attributes["default"].Expr.Value(nil)
	case g.value != cty.NilVal:
		value, listed.Source, listed.File = g.asWritten(v.name), l.inventoryBlockOf(g), g.source
	case g.expr != nil:
		listed.File = g.source
		value, _ = g.expr.Value(nil)
	default:
		value, listed.Source = cty.StringVal(g.text), g.source
	}
	if l.isSensitive(v, value) {
		return listed, true
	}
	var err error
	listed.JSON, err = ctyjson.SimpleJSONValue{Value: value}.MarshalJSON()
	return listed, err == nil // the value is no constant, which a load reports
}

// inventoryBlockOf returns the block whose vars has g, like "group web". It returns "" for an inventory of Ansible.
func (l *variableLister) inventoryBlockOf(g *variableInput) string {
	if g.expr == nil {
		return ""
	}
	for _, block := range l.opts.Inventory.file.Body.(*hclsyntax.Body).Blocks {
		if block.Range().ContainsOffset(g.expr.Range().Start.Byte) {
			return block.Type + " " + block.Labels[0]
		}
	}
	return ""
}

// isSensitive reports whether a plan of this scroll, or of another one near the inventory, would hide a part of value.
func (l *variableLister) isSensitive(v *variable, value cty.Value) (is bool) {
	uses := l.inventoryUsage()
	isSensitiveElsewhere := uses != nil && uses.IsSensitive(v.name)
	if v.secret || value.ContainsMarked() || isSensitiveElsewhere {
		return true
	}
	walkScalars(value, false, func(text string, _ bool) {
		is = is || (text != "" && l.secrets.isDeclared[text]) || new(Secrets).Redact(text) != text
	})
	return is
}
