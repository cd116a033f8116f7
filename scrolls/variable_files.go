package scrolls

import (
	"bytes"
	"fmt"
	"maps"
	"path/filepath"
	"slices"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	hcljson "github.com/hashicorp/hcl/v2/json"

	"golem/scrolls/agefile"
	"golem/scrolls/syntax"
)

func hasSecretVariable(known map[string]*variable) bool {
	return slices.ContainsFunc(slices.Collect(maps.Values(known)), func(v *variable) bool { return v.secret })
}

// readVarFile reads a variable file into values. The scroll need not declare the variables of a file that other scrolls
// read, too: one of the inventory, or one for a load with Options.Placeholder.
func (r *variableReader) readVarFile(name string, known map[string]*variable, values map[string]*variableInput, isOfInventory bool) error {
	src, sealed, err := r.files.readVariables(name)
	isLocked, mayLackSecrets := agefile.IsLocked(err), r.opts.Offline || r.opts.Placeholder != nil
	if isLocked && mayLackSecrets && r.opts.Identity == "" {
		r.skippedEncrypted = true
		r.opts.Preview.addNote("%s is encrypted, and may set variables that have their defaults here.", filepath.Base(name))
		return nil
	}
	if isLocked && isOfInventory && r.skipsLockedFile(name, known) {
		return nil
	}
	if err != nil {
		return err
	}
	isShared := isOfInventory || (r.opts.Placeholder != nil && slices.Contains(r.opts.VarFiles, name))
	isOfRun := r.hasListedScrolls() && slices.Contains(r.opts.VarFiles, name)
	hasOthersValues := isShared || isOfRun
	attrs, err := r.parseVarFile(name, src, sealed || hasOthersValues || hasSecretVariable(known))
	for _, attr := range attrs {
		switch v := known[attr.Name]; {
		case v != nil:
			v.secret = v.secret || sealed
			values[attr.Name] = &variableInput{expr: attr.Expr, source: name, isShared: isOfInventory}
		case isOfInventory:
			r.warnIfUnused(attr.Name, nil, attr.NameRange)
		case isOfRun && r.isForOtherScroll(attr.Name):
		case !isShared:
			r.log.fail("Undeclared variable", fmt.Sprintf("The scroll declares no variable %q.%s", attr.Name, didYouMean(attr.Name, slices.Collect(maps.Keys(known)))), attr.NameRange)
		}
	}
	return err
}

// CheckVariableFile returns the mistakes in the text of a variable file that any scroll would refuse. No error shows the text.
func CheckVariableFile(name string, src []byte) error {
	_, err := ParseVariableFile(name, src)
	return err
}

// A VariableFile is the parsed text of a variable file.
type VariableFile struct {
	Text   []byte // UTF-8 with LF line endings
	IsJSON bool
	Attrs  []*hcl.Attribute // in source order, with their ranges in Text; the values are constants
}

// ParseVariableFile parses the text of a variable file. It returns the errors of CheckVariableFile.
func ParseVariableFile(name string, src []byte) (*VariableFile, error) {
	l, f := newLoader(Options{}), &VariableFile{}
	_, err := l.run(func() error {
		attrs, err := l.variables.parseVarFile(name, src, true)
		f.Attrs = attrs
		for _, attr := range attrs {
			if _, diags := attr.Expr.Value(nil); diags.HasErrors() {
				l.log.fail("Value is not a constant", `Write a text in quotes, and $${ for ${ within them. A file of variables cannot use variables or functions.`, attr.NameRange)
			}
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	f.Text, f.IsJSON, err = decodeVarFile(name, src)
	return f, err
}

// parseVarFile returns the assignments of a variable file in source order, or none after a syntax error. If the file may
// have secrets, no error shows its text.
func (r *variableReader) parseVarFile(name string, raw []byte, mayHaveSecrets bool) ([]*hcl.Attribute, error) {
	r.files.budget.setInput("variables", name)
	src, isJSON, err := decodeVarFile(name, raw)
	if err != nil {
		return nil, err
	}
	if len(bytes.TrimSpace(src)) == 0 {
		r.blankFiles = append(r.blankFiles, name)
	}
	if !mayHaveSecrets {
		r.files.byName[name] = &hcl.File{Bytes: src}
	}
	parse, before := r.parseHCLVariables, len(r.log.diags)
	if isJSON {
		parse = r.parseJSONVariables
	}
	attrs := parse(name, src, mayHaveSecrets)
	if !r.log.diags[before:].HasErrors() { // a heredoc may have lines that look like conflict marks
		return attrs, nil
	}
	if at := agefile.ConflictMarkAt(src); at >= 0 {
		r.log.diags = r.log.diags[:before]
		r.log.fail("File has git's conflict marks",
			"Keep one version of each variable, and delete the lines with <<<<<<<, ======= and >>>>>>>. If the file is encrypted, golem vars edit opens it.",
			rangeIn(name, src, at, at))
	}
	return attrs, nil
}

// decodeVarFile converts a variable file to UTF-8 with LF line endings, and checks that it is within its parser's limits.
func decodeVarFile(name string, raw []byte) (src []byte, isJSON bool, err error) {
	src, err = Decoded(raw)
	src = toUnixNewlines(src)
	isJSON = isJSONVarFile(name, src)
	switch {
	case err != nil:
	case isJSON:
		err = syntax.CheckJSON(src)
	default:
		err = syntax.Check(src, name)
	}
	if err != nil {
		return nil, false, fmt.Errorf("read variables %s: %w", name, err)
	}
	return src, isJSON, nil
}

// isJSONVarFile reports whether a variable file is JSON. If the name does not tell, as for a pipe, the first character
// does. A .json file with valid HCL in it stays HCL, because golem 1.3 read it so.
func isJSONVarFile(name string, src []byte) bool {
	beginsObject := bytes.HasPrefix(bytes.TrimSpace(src), []byte("{"))
	switch ending := filepath.Ext(name); {
	case ending == ".hcl", ending == ".tfvars":
		return false
	case ending != ".json", beginsObject:
		return beginsObject
	case syntax.Check(src, name) != nil:
		return true
	}
	_, diags := parseFile(src, name)
	return diags.HasErrors()
}

func (r *variableReader) parseHCLVariables(name string, src []byte, mayHaveSecrets bool) (attrs []*hcl.Attribute) {
	file, diags := r.files.parsed.file(src, name)
	if !mayHaveSecrets {
		r.files.byName[name] = file
	}
	for _, d := range diags {
		if mayHaveSecrets && d.Summary != bareCRSummary { // the parser's details may quote a secret
			d.Detail = `The file has sensitive values, so its text is not shown. Write name = "value" on each line; within the quotes, ` +
				`write \" for ", \\ for \, $${ for ${ and %%{ for %{.`
		}
	}
	switch other := detectOtherLanguage(src, name); {
	case !diags.HasErrors():
	case other == "JSON":
		diags[0].Detail = `This variable file is read as HCL, not as JSON. Write name = "value" on each line, or end the file's name in .json and pass it with --var-file.`
	case other != "":
		diags[0].Detail = "A variable file is written in HCL or JSON, not in " + other + `. Write name = "value" on each line.`
	}
	r.log.diags = append(r.log.diags, diags...)
	body, ok := file.Body.(*hclsyntax.Body)
	if !ok || diags.HasErrors() {
		return nil
	}
	r.log.rejectBlocks(body, "A file of variables holds name = value, and nothing else.")
	for _, variable := range sortedAttrs(body) {
		attrs = append(attrs, body.Attributes[variable].AsHCLAttribute())
	}
	return attrs
}

func (r *variableReader) parseJSONVariables(name string, src []byte, mayHaveSecrets bool) []*hcl.Attribute {
	attrs, diags := parseJSONObject(src, name)
	if !diags.HasErrors() {
		return attrs
	}
	first := diags[0] // the parser's later errors follow from the first
	if mayHaveSecrets {
		first.Detail = `The file has sensitive values, so its text is not shown. Write one JSON object, like {"name": "value"}; within the quotes, ` +
			`write \" for " and \\ for \.`
	}
	r.log.diags = append(r.log.diags, first)
	return nil
}

// parseJSONObject returns the members of a JSON object in source order. Their strings are literal: "${" means nothing.
func parseJSONObject(src []byte, name string) ([]*hcl.Attribute, hcl.Diagnostics) {
	wrong := func(summary, detail string, at hcl.Range) ([]*hcl.Attribute, hcl.Diagnostics) {
		return nil, hcl.Diagnostics{{Severity: hcl.DiagError, Summary: summary, Detail: detail, Subject: &at}}
	}
	if text := bytes.TrimSpace(src); !bytes.HasPrefix(text, []byte("{")) {
		start := bytes.Index(src, text)
		return wrong("Variable file is not a JSON object", `Write one object with a member for each variable, like {"workers": 8}.`, rangeIn(name, src, start, start))
	}
	file, diags := hcljson.Parse(src, name)
	if diags.HasErrors() {
		return nil, diags
	}
	byName, diags := file.Body.JustAttributes()
	attrs := slices.SortedFunc(maps.Values(byName), func(a, b *hcl.Attribute) int { return a.Range.Start.Byte - b.Range.Start.Byte })
	for _, attr := range attrs {
		value, valueDiags := attr.Expr.Value(nil) // finds duplicate keys
		if diags = append(diags, valueDiags...); !numbersInRange(value) {
			diags = append(diags, numberTooLarge(attr.Expr.Range()))
		}
	}
	return attrs, diags
}
