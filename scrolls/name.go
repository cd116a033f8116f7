package scrolls

import (
	"cmp"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"

	"golem/scrolls/pattern"
)

// CheckName returns an error if name is not a valid scroll name.
func CheckName(name string) error {
	if !validName().MatchString(name) {
		return fmt.Errorf("%q is not a name. %s", name, nameRule)
	}
	return nil
}

var validName = pattern.Of(`^[A-Za-z0-9][A-Za-z0-9._-]{0,63}$`)

// topArguments are the arguments allowed at the top level of a scroll or module.
var topArguments = []string{"name", "claims"}

// readName checks the top-level arguments, and sets the scroll's name from the first of --name, the name argument,
// Options.DefaultName and the path. It reports whether the scroll has a name argument.
func (l *loader) readName(root *hclsyntax.Body) (written bool) {
	for _, key := range sortedAttrs(root) {
		attr := root.Attributes[key]
		bare, _, twice := strings.Cut(key, "\x00")
		switch {
		case twice:
			l.failConflict(attr.NameRange, root.Attributes[bare].NameRange, "Argument written twice", fmt.Sprintf("%q is written in another file of this scroll too. Keep one.", bare))
		case bare == "name":
			written = true
			l.evalNameArgument(attr)
		case !slices.Contains(topArguments, bare):
			l.fail("Unsupported argument", "At the top of a scroll only name and claims are arguments."+didYouMean(bare, topArguments), attr.NameRange)
		}
	}
	if l.opts.Name != "" {
		l.result.Name = l.opts.Name
		if !validName().MatchString(l.opts.Name) {
			l.fail("Name is not valid", fmt.Sprintf("%q, from --name, is not a name. %s", l.opts.Name, nameRule), startOfFile(root))
		}
		return written
	}
	if written {
		return true
	}
	l.result.Defaulted = true
	l.result.Name = strings.TrimSuffix(filepath.Base(l.result.Source), ".hcl")
	if l.opts.DefaultName != nil {
		l.result.Name = cmp.Or(l.opts.DefaultName(l.result.Source), l.result.Name)
	}
	if !validName().MatchString(l.result.Name) {
		l.fail("Name is missing", fmt.Sprintf("%q, after which the scroll would be named, is not a name. Write name = \"…\" at the top. %s", l.result.Name, nameRule), startOfFile(root))
	}
	return false
}

const nameRule = "A name has letters, digits, \".\", \"_\" and \"-\", begins with a letter or digit, and is at most 64 long."

func (l *loader) evalNameArgument(attr *hclsyntax.Attribute) {
	value, ok := l.evalPublic(attr.Expr, l.ctx)
	if !ok {
		return
	}
	if l.opts.AllowUnset && !value.IsKnown() {
		return
	}
	if value.IsMarked() {
		l.fail("Name is sensitive", "A name is shown everywhere, so it cannot come from a sensitive value.", attr.Expr.Range())
		return
	}
	isString := !value.IsNull() && value.Type() == cty.String && value.IsKnown()
	if !isString || !validName().MatchString(value.AsString()) {
		l.fail("Name is not valid", nameRule, attr.Expr.Range())
		return
	}
	l.result.Name = value.AsString()
}
