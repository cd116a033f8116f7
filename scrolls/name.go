package scrolls

import (
	"cmp"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"

	"golem/internal/pattern"
)

// CheckName returns an error if name is not a valid scroll name.
func CheckName(name string) error {
	if !validName().MatchString(name) {
		return fmt.Errorf("%q is not a name. %s", name, nameRule)
	}
	return nil
}

// ReadName returns the name that Load would give the scroll at path, without o.Name. It evaluates the scroll only if the
// name is computed, so most mistakes in a scroll do not hide its name.
func ReadName(path string, o Options) (string, error) {
	o.Name, o.hadName = "", o.isNamed()
	l, isComputed := newLoader(o), false
	scroll, err := l.run(func() error {
		root, _, err := l.files.parseScroll(path)
		if root == nil {
			return err
		}
		if attr := root.Attributes["name"]; attr == nil {
			l.tree.name = l.tree.defaultName()
		} else if text, isText := attr.Expr.(*hclsyntax.TemplateExpr); isText && text.IsStringLiteral() {
			l.tree.name = constantText(text)
		} else {
			isComputed = true
		}
		return nil
	})
	if isComputed {
		scroll, err = Load(path, o)
	}
	if err != nil {
		return "", err
	}
	return scroll.Name, nil
}

var validName = pattern.Of(`^[A-Za-z0-9][A-Za-z0-9._-]{0,63}$`)

// topArguments are the arguments allowed at the top level of a scroll or module.
var topArguments = []string{"name", "claims"}

// readName checks the top-level arguments, and sets the scroll's name from the first of --name, the name argument,
// Options.DefaultName and the path.
func (t *treeReader) readName(root *hclsyntax.Body) {
	for _, key := range sortedAttrs(root) {
		attr := root.Attributes[key]
		bare, _, twice := strings.Cut(key, "\x00")
		switch {
		case twice:
			t.log.failConflict(attr.NameRange, root.Attributes[bare].NameRange, "Argument written twice", fmt.Sprintf("%q is written in another file of this scroll too. Keep one.", bare))
		case bare == "name":
			t.isNameWritten = true
			t.evalNameArgument(attr)
		case !slices.Contains(topArguments, bare):
			t.log.fail("Unsupported argument", "At the top of a scroll only name and claims are arguments."+didYouMean(bare, topArguments), attr.NameRange)
		}
	}
	if t.opts.Name != "" {
		t.name = t.opts.Name
		if !validName().MatchString(t.opts.Name) {
			t.log.fail("Name is not valid", fmt.Sprintf("%q, from --name, is not a name. %s", t.opts.Name, nameRule), startOfFile(root))
		}
		return
	}
	if t.isNameWritten {
		return
	}
	t.isDefaultName, t.name = true, t.defaultName()
	if !validName().MatchString(t.name) {
		t.log.fail("Name is missing", fmt.Sprintf("%q, after which the scroll would be named, is not a name. Write name = \"…\" at the top. %s", t.name, nameRule), startOfFile(root))
	}
}

func (t *treeReader) defaultName() string {
	name := strings.TrimSuffix(filepath.Base(t.files.source), ".hcl")
	if t.opts.DefaultName != nil {
		return cmp.Or(t.opts.DefaultName(t.files.source), name)
	}
	return name
}

const nameRule = "A name has letters, digits, \".\", \"_\" and \"-\", begins with a letter or digit, and is at most 64 long."

func (t *treeReader) evalNameArgument(attr *hclsyntax.Attribute) {
	value, ok := t.exprs.evalPublic(attr.Expr, t.exprs.ctx)
	if !ok {
		return
	}
	if t.opts.AllowUnset && !value.IsKnown() {
		return
	}
	if value.IsMarked() {
		t.log.fail("Name is sensitive", "A name is shown everywhere, so it cannot come from a sensitive value.", attr.Expr.Range())
		return
	}
	isString := !value.IsNull() && value.Type() == cty.String && value.IsKnown()
	if !isString || !validName().MatchString(value.AsString()) {
		t.log.fail("Name is not valid", nameRule, attr.Expr.Range())
		return
	}
	t.name = value.AsString()
}
