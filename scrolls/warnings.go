package scrolls

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	hcljson "github.com/hashicorp/hcl/v2/json"

	"golem/internal/pattern"
	"golem/scrolls/syntax"
)

// warnOfFiles records the warnings that are about the files themselves. Call it when the load has read all files.
// root is nil if the files have errors.
func (s *sourceFiles) warnOfFiles(root *scope) {
	s.warnOfTerraformVariables(root)
	if s.log.diags.HasErrors() {
		return
	}
	for _, file := range s.byName {
		s.warnOfKeptIndentation(file)
	}
}

// warnOfTerraformVariables warns of the files beside the scroll that terraform would load by itself, unless the
// directory also has a terraform configuration to read them. The mistake is certain if a default stands in for one of their values.
func (s *sourceFiles) warnOfTerraformVariables(root *scope) {
	if s.displayDir == "" {
		return
	}
	entries, _ := os.ReadDir(s.dir) // findFiles has reported any error
	var names []string
	for _, entry := range entries {
		switch name := strings.TrimSuffix(entry.Name(), ".json"); {
		case strings.HasPrefix(name, "."), entry.IsDir():
		case strings.HasSuffix(name, ".tf"), strings.HasSuffix(name, ".tofu"):
			return
		case name == "terraform.tfvars", strings.HasSuffix(name, ".auto.tfvars"):
			names = append(names, entry.Name())
		}
	}
	for _, name := range names {
		path := filepath.Join(s.displayDir, name)
		if s.isLoaded(path) {
			continue
		}
		stem, isJSON := strings.CutSuffix(name, ".json")
		better := strings.TrimSuffix(strings.TrimSuffix(stem, ".tfvars"), ".auto") + ".auto.vars.hcl"
		m := Mistake{
			At: hcl.Range{Filename: path, Start: hcl.InitialPos, End: hcl.InitialPos}, Summary: "Variable file is not loaded",
			What: name + " is a file that golem does not load", Cure: better, Where: "as the file's name, or pass the file with --var-file",
		}
		if isJSON {
			m.Cure, m.Where = "--var-file "+path, "on the command line, or put the values in HCL into "+better
		}
		missed := s.missedVariables(root, filepath.Join(s.dir, name))
		s.log.warnOf(m, len(missed) > 0, missed...)
	}
}

// missedVariables returns the variables that fall back to their defaults, although the unloaded file name gives them other values.
func (s *sourceFiles) missedVariables(root *scope, name string) (missed []origin) {
	s.trackPath(name)
	src, err := readBytes("variables", name)
	parse, tooLarge := parseFile, syntax.Check(src, name)
	if strings.HasSuffix(name, ".json") {
		parse, tooLarge = hcljson.Parse, syntax.CheckJSON(src)
	}
	if root == nil || err != nil || tooLarge != nil { // the warning is enough for a file that golem cannot read
		return nil
	}
	file, diags := parse(src, name)
	if diags.HasErrors() {
		return nil
	}
	attrs, _ := file.Body.JustAttributes() // a block sets no variable
	for _, v := range root.variables {
		given, fallback := attrs[v.name], v.block.Body.Attributes["default"]
		if given == nil || fallback == nil || v.hasInput {
			continue
		}
		value, _ := given.Expr.Value(nil) // an invalid value is unknown, and so differs
		if usual, _ := fallback.Expr.Value(nil); !value.RawEquals(usual) {
			missed = append(missed, origin{module: root, variable: v.name})
		}
	}
	return missed
}

// isLoaded reports whether the load read a file, or the command line or the inventory names it as a variable file.
func (s *sourceFiles) isLoaded(path string) bool {
	names := slices.Clone(s.opts.VarFiles)
	for _, in := range s.inputs.all {
		names = append(names, in.path)
	}
	if inv := s.opts.Inventory; inv != nil {
		for _, m := range inv.Hosts {
			for _, source := range m.vars {
				names = append(names, source.files...)
			}
		}
	}
	slices.Sort(names)
	return slices.ContainsFunc(slices.Compact(names), func(name string) bool { return IsSameFile(name, path) })
}

// IsSameFile reports whether two paths lead to one existing file.
func IsSameFile(a, b string) bool {
	first, err1 := os.Stat(a)
	second, err2 := os.Stat(b)
	return err1 == nil && err2 == nil && os.SameFile(first, second)
}

// indentAfterStrip matches a line that ends with a strip marker, and the indentation of the next line, unless that line
// strips its own with "${~" or "%{~".
var indentAfterStrip = pattern.Of(`[^$%][$%]\{.*(~\})[ \t]*\n[ \t]+(?:[^\s$%]|[$%][^{]|[$%]\{[^~])`)

var unindentedLine = pattern.Of(`\n\S`)

// warnOfKeptIndentation warns of each <<- heredoc in which "~}" ends a line. HCL strips that line break before it looks
// for the starts of lines, so it does not unindent the next line.
func (s *sourceFiles) warnOfKeptIndentation(file *hcl.File) {
	body, ok := file.Body.(*hclsyntax.Body)
	if !ok || !bytes.Contains(file.Bytes, []byte("~}")) {
		return
	}
	_ = hclsyntax.VisitAll(body, func(node hclsyntax.Node) hcl.Diagnostics {
		at := node.Range()
		_, isTemplate := node.(*hclsyntax.TemplateExpr)
		if !isTemplate || !bytes.HasPrefix(at.SliceBytes(file.Bytes), []byte("<<-")) {
			return nil
		}
		text := bytes.TrimSpace(at.SliceBytes(file.Bytes))
		text = text[:bytes.LastIndexByte(text, '\n')+1] // without the closing marker
		if found := indentAfterStrip().FindSubmatchIndex(text); found != nil && !unindentedLine().Match(text) {
			s.log.warn("Heredoc keeps its indentation",
				"In a <<- heredoc, the line after ~} keeps all its indentation. Write << and do not indent the text, or use templatefile.",
				rangeIn(at.Filename, file.Bytes, at.Start.Byte+found[2], at.Start.Byte+found[3]))
		}
		return nil
	})
}

// rangeIn returns the range of src[from:to].
func rangeIn(name string, src []byte, from, to int) hcl.Range {
	pos := func(offset int) hcl.Pos {
		before := src[:offset]
		line := before[bytes.LastIndexByte(before, '\n')+1:]
		return hcl.Pos{Line: bytes.Count(before, []byte("\n")) + 1, Column: len(bytes.Runes(line)) + 1, Byte: offset}
	}
	return hcl.Range{Filename: name, Start: pos(from), End: pos(to)}
}
