package scrolls

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"

	"golem/scrolls/othertools"
)

// Hints for users who write terraform's or Ansible's names for blocks, arguments, references and functions. Package
// othertools has those for Ansible's modules.
var (
	blockHints = map[string]string{
		"resource":  `A glyph's block begins with its kind: file "/etc/motd" { … }.`,
		"module":    `A module is a scroll block with a source: scroll "db" { source = "./modules/db" }.`,
		"terraform": "There is nothing to set up: all kinds are built into golem, and its journal is a file on the host.",
		"provider":  "There are no providers: all kinds are built into golem.",
		"moved":     "You need no moved block: you can rename, regroup and move blocks into modules as they are. A region or a command takes moved_from.",
		"import":    `adopt { key = "file:/etc/motd" } takes over what is there; golem adopt KIND ID prints the block for it.`,
		"removed":   `Write on_undeclare = "leave" in the glyph and apply that; then remove the block, and everything stays as it is.`,
		"ephemeral": "There are no connections or provisioners: use a command, with an undo.",
		"dynamic":   "Glyphs have no blocks in them: for_each makes several glyphs, and a for expression several members of a list.",
		"lifecycle": `protect = true is prevent_destroy; on_undeclare = "leave" keeps it when you remove the block; golem ignores what you do not write.`,
	}
	argumentHints = map[string]string{
		"count":      "There is no count. Use for_each for several, or when = … for none or one.",
		"depends_on": orderHint,
		"provider":   blockHints["provider"],
		"providers":  blockHints["provider"],
		"version":    "golem fetches no modules, so they have no version: a module is a directory beside the scroll.",
		"ephemeral":  blockHints["ephemeral"],

		"ssh_keys": "A user's SSH keys are its authorized_keys.",
		"gid":      "A user's primary group is its group, by name or number.",
		"retry":    "It is a block: retry { max_attempts = 3 }, on lines of its own.",
		"notify":   othertools.TriggerHint,
		"notifies": othertools.TriggerHint,
		"register": commandOutputHint,

		"subscribe": othertools.TriggerHint,
		"require":   orderHint,
		"requires":  orderHint,

		"prevent_destroy": "Write protect = true.",
		"ignore_changes":  "golem ignores what you do not write.",
	}
	referenceHints = map[string]string{
		"count":     "There is no count: for_each has each.key.",
		"module":    "A module's outputs are scroll.LABEL.NAME.",
		"data":      `Declare it at the top: data "command" "ssh" { run = ["ssh", "-V"] } gives data.command.ssh.stdout.`,
		"terraform": "There are no workspaces: use scrolls with different names.",
		"self":      "A block cannot refer to itself: give the value a name in locals.",
	}
	functionHints = map[string]string{
		"timestamp":       notRepeatableHint,
		"plantimestamp":   notRepeatableHint,
		"uuid":            notRepeatableHint + " uuidv5 makes the same one of a name each time.",
		"bcrypt":          notRepeatableHint + " For a password file, see golem explain htpasswd.",
		"base64gzip":      "Compressed bytes could differ between versions of golem. Use the source argument of a file.",
		"base64gunzip":    "A file's source takes a file as it is, and an archive unpacks one.",
		"abspath":         localPathHint,
		"pathexpand":      localPathHint,
		"rsadecrypt":      "It is for passwords that a cloud hands out. Give the password as a sensitive variable.",
		"env":             environmentHint,
		"getenv":          environmentHint,
		"ephemeralasnull": "There are no ephemeral values.",
		"list":            "A list is written [a, b]; tolist(…) makes one of a set.",
		"map":             "A map is written { a = b }; tomap(…) makes one of an object.",
		"type":            "golem console prints a value with what it is.",
	}
)

const (
	notRepeatableHint = "It would give another value each time, and a plan must be repeatable."
	environmentHint   = `A scroll reads the environment through its variables: declare variable "x" {}, write var.x, and set GOLEM_VAR_x.`
	localPathHint     = "It would put the paths of this machine into the scroll. Use path.module or path.root."
	orderHint         = `golem applies glyphs in the order written: put this one after what it needs. A scroll block takes needs = ["code"].`
	commandOutputHint = `A command glyph has no output. Use a data block: data "command" "NAME" { run = […] } gives data.command.NAME.stdout.`
)

// hintFor returns the hint for word with a leading space, or "".
func hintFor(words map[string]string, word string) string { return withLeadingSpace(words[word]) }

// blockHint returns the hint for a block type of another tool with a leading space, or "".
func blockHint(given string) string {
	if e, ok := othertools.Find(given); ok {
		if example := e.Example(); example != "" {
			return fmt.Sprintf(" %s\n%s\nMore: golem explain %s", e.Hint, example, e.Topic)
		}
		return fmt.Sprintf(" %s More: golem explain %s", e.Hint, e.Topic)
	}
	return hintFor(blockHints, given)
}

// addHint returns d with advice on how to fix the expression, if there is any for this error.
func (e *evaluator) addHint(d *hcl.Diagnostic, expr hcl.Expression, ctx *hcl.EvalContext) *hcl.Diagnostic {
	better := *d
	traversal, at := failingReference(d, expr)
	switch {
	case d.Summary == "Call to unknown function":
		if words := strings.Split(d.Detail, `"`); len(words) > 1 && functionHints[words[1]] != "" {
			better.Detail = fmt.Sprintf("There is no function %q.%s", words[1], hintFor(functionHints, words[1]))
		}
	case d.Summary == "Invalid index" && paddedKey(d) != "":
		key := paddedKey(d)
		better.Detail = fmt.Sprintf("There is no %q here. If this is a row of csvdecode, write %q: it drops the blanks around a header's names.", key, strings.TrimSpace(key))
	case traversal == nil:
		return d
	case d.Summary == "Unknown variable":
		better.Detail = e.unknownNameDetail(d, expr, traversal)
	case d.Summary == "Invalid template interpolation value" && len(traversal) == 1 && slices.Contains(referenceRoots, traversal.RootName()):
		better.Detail += escapeHint(traversal.RootName()) // like nginx's ${host}
	case d.Summary == "Invalid template interpolation value":
		better.Detail += attributesHint(traversal, ctx)
	case d.Summary == "Unsupported attribute" || d.Summary == "Invalid index":
		if detail := missingKeyDetail(traversal, at, ctx); detail != "" {
			better.Detail = detail
		}
	case d.Summary == "Attempt to get attribute from null value" && traversal.RootName() == "scroll":
		better.Detail = fmt.Sprintf("%s is not declared, since a when is false, and has no outputs then. Where it may be so, write try(%s, …).", formatReference(traversal[:at]), formatReference(traversal))
	}
	return &better
}

// failingReference returns the reference in expr that d points at, and the index of the failing step.
func failingReference(d *hcl.Diagnostic, expr hcl.Expression) (hcl.Traversal, int) {
	if d.Subject == nil {
		return nil, 0
	}
	for _, traversal := range expr.Variables() {
		for i, step := range traversal {
			if step.SourceRange() == *d.Subject {
				return traversal, i
			}
		}
		if traversal.SourceRange() == *d.Subject && len(traversal) > 1 { // an index error covers the whole reference
			return traversal, len(traversal) - 1
		}
	}
	return nil, 0
}

// paddedKey returns the key of a failed index if it begins or ends with a blank; "" otherwise.
func paddedKey(d *hcl.Diagnostic) string {
	var steps hcl.Traversal
	key := cty.DynamicVal
	switch expr := d.Expression.(type) {
	case *hclsyntax.ScopeTraversalExpr:
		steps = expr.Traversal
	case *hclsyntax.RelativeTraversalExpr:
		steps = expr.Traversal
	case *hclsyntax.IndexExpr:
		key, _ = expr.Key.Value(d.EvalContext) // cannot fail: HCL evaluated the key before it tried the lookup
	}
	for _, step := range steps {
		if index, ok := step.(hcl.TraverseIndex); ok && d.Subject != nil && index.SrcRange == *d.Subject {
			key = index.Key
		}
	}
	if key.IsMarked() {
		return ""
	}
	name := stepName(hcl.TraverseIndex{Key: key})
	if trimmed := strings.TrimSpace(name); trimmed == name || trimmed == "" {
		return ""
	}
	return name
}

func (e *evaluator) unknownNameDetail(d *hcl.Diagnostic, expr hcl.Expression, traversal hcl.Traversal) string {
	root := traversal.RootName()
	switch whole, diags := hcl.AbsTraversalForExpr(expr); {
	case len(traversal) == 1 && isInterpolated(traversal, expr):
		return d.Detail + escapeHint(root)
	case root == "each" && e.module.parent != nil:
		return "This block has no for_each, and a module does not see the for_each of the scroll block that uses it. " +
			"Declare a variable in the module, and set it in that scroll block, like site = each.key."
	case root == "each":
		return "There is no for_each in this block, nor in a scroll block around it: each stands for one of its keys and values."
	case referenceHints[root] != "":
		return fmt.Sprintf("There is no variable named %q.%s", root, hintFor(referenceHints, root))
	case len(traversal) > 2 && findBlock(e.module.body, "data", root, stepName(traversal[1])) != nil:
		return fmt.Sprintf("There is no variable named %q. Did you mean data.%s?", root, formatReference(traversal))
	case e.kinds[root] != nil:
		return d.Detail + " " + e.glyphReferenceHint(traversal)
	case !diags.HasErrors() && len(whole) == 1:
		return fmt.Sprintf("%s If it is meant as text, write it in quotes: %q.", d.Detail, root)
	}
	if root == strings.ToUpper(root) { // probably a shell variable
		return d.Detail + escapeHint(root)
	}
	return d.Detail
}

// glyphReferenceHint returns the hint for a reference that begins with a kind, like file.conf or command.token.stdout.
func (e *evaluator) glyphReferenceHint(traversal hcl.Traversal) string {
	kind, label := splitReference(traversal)
	switch last := stepName(traversal[len(traversal)-1]); {
	case len(traversal) == 2 || last == "id":
		example := "file:/etc/app.conf"
		if block := findBlock(e.module.body, kind, label); block != nil && e.kinds[kind].LabelAttr != "" {
			if attr := block.Body.Attributes[e.kinds[kind].LabelAttr]; attr != nil {
				label = cmp.Or(constantText(attr.Expr), "…")
			}
			example = kind + ":" + label
		}
		return fmt.Sprintf("Name a glyph by its key in quotes, as the plan shows it, like %q.", example)
	case kind == "command" && e.kinds[kind].attrs[last] == nil:
		return commandOutputHint
	}
	return "A glyph's arguments cannot be referred to: give the value a name in locals, and write that in both places."
}

// findBlock returns the first block of a type with these labels, at any depth, or nil. body may be nil.
func findBlock(body *hclsyntax.Body, typ string, labels ...string) *hclsyntax.Block {
	if body == nil {
		return nil
	}
	for _, block := range body.Blocks {
		if block.Type == typ && slices.Equal(block.Labels, labels) {
			return block
		}
		if inner := findBlock(block.Body, typ, labels...); inner != nil {
			return inner
		}
	}
	return nil
}

// missingKeyDetail returns an error detail that lists the keys available at a reference's failing step, or "".
func missingKeyDetail(traversal hcl.Traversal, at int, ctx *hcl.EvalContext) string {
	name := stepName(traversal[at])
	if at == 0 || name == "" || ctx == nil {
		return ""
	}
	of, diags := traversal[:at].TraverseAbs(ctx)
	isReadable := !diags.HasErrors() && !of.IsMarked() && !of.IsNull() && of.IsKnown()
	if !isReadable || !(of.Type().IsObjectType() || of.Type().IsMapType()) {
		return ""
	}
	members := of.AsValueMap()
	there := slices.Sorted(maps.Keys(members))
	text := fmt.Sprintf("There is no %q in %s", name, formatReference(traversal[:at]))
	switch meant := didYouMean(name, there); {
	case len(there) == 0:
		return text + ", which is empty."
	case traversal.RootName() == "host" && othertools.Fact(name) != "":
		return fmt.Sprintf("%s. Write host.%s.", text, othertools.Fact(name))
	case meant != "":
		return text + "." + meant
	case members[there[0]].Type().IsObjectType() && members[there[0]].Type().HasAttribute(name): // like a module with for_each
		return fmt.Sprintf("%s. Choose one of its keys first, as in %s[%q].%s.", text, formatReference(traversal[:at]), there[0], name)
	case len(there) > mostKeys && traversal.RootName() != "host":
		return fmt.Sprintf("%s, which has %s and %d more.", text, strings.Join(there[:mostKeys], ", "), len(there)-mostKeys)
	}
	return fmt.Sprintf("%s, which has %s.", text, strings.Join(there, ", "))
}

// mostKeys is the number of keys that a hint lists.
const mostKeys = 12

// attributesHint names the attributes of an object that a template has in place of a string, with a leading space, or returns "".
func attributesHint(traversal hcl.Traversal, ctx *hcl.EvalContext) string {
	of, diags := traversal.TraverseAbs(ctx)
	if diags.HasErrors() || of.IsMarked() || !of.Type().IsObjectType() {
		return ""
	}
	there := slices.Sorted(maps.Keys(of.Type().AttributeTypes()))
	if len(there) == 0 {
		return ""
	}
	return fmt.Sprintf(" Choose one of the attributes of %s: %s.", formatReference(traversal), strings.Join(there[:min(len(there), mostKeys)], ", "))
}

// stepName returns "x" for the step .x or ["x"] of a reference, and "" for any other step.
func stepName(step hcl.Traverser) string {
	switch step := step.(type) {
	case hcl.TraverseAttr:
		return step.Name
	case hcl.TraverseIndex:
		if step.Key.Type() == cty.String && step.Key.IsKnown() && !step.Key.IsNull() {
			return step.Key.AsString()
		}
	}
	return ""
}

// formatReference formats a reference as HCL source.
func formatReference(traversal hcl.Traversal) string {
	text := traversal.RootName()
	for _, step := range traversal[1:] {
		switch step := step.(type) {
		case hcl.TraverseAttr:
			text += "." + step.Name
		case hcl.TraverseIndex:
			if name := stepName(step); name != "" {
				text += fmt.Sprintf("[%q]", name)
			} else if step.Key.Type() == cty.Number {
				text += fmt.Sprintf("[%s]", step.Key.AsBigFloat().Text('f', -1))
			}
		}
	}
	return text
}

// explainNotConstant rewrites the error for a reference or function call in a value that must be constant.
func explainNotConstant(d *hcl.Diagnostic, expr hcl.Expression) *hcl.Diagnostic {
	better := *d
	switch d.Summary {
	case "Variables not allowed", "Function calls not allowed":
		better.Detail = "The value of a variable is a constant, without references and functions. Use a local to compute a value."
		if word := hcl.ExprAsKeyword(expr); word != "" {
			better.Detail += fmt.Sprintf(" If it is meant as text, write it in quotes: %q.", word)
		}
	}
	return &better
}
