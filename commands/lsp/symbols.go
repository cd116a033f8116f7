package lsp

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"

	"golem/internal/bounded"
	"golem/reconcilers/system/facts"
	"golem/scrolls"
)

// A symbol is a name that an expression can use, like var, var.port or scroll.db.endpoint.
type symbol struct {
	doc     string
	at      hcl.Range // the declaration; zero for a name that golem provides
	members symbols
}

type symbols map[string]*symbol

// add returns the symbol of that name, which it creates if needed.
func (s symbols) add(name string) *symbol {
	if s[name] == nil {
		s[name] = &symbol{members: symbols{}}
	}
	return s[name]
}

func (s symbols) declare(name, doc string, at hcl.Range) *symbol {
	declared := s.add(name)
	declared.doc, declared.at = doc, at
	return declared
}

// find returns the symbol for the words of a reference, or nil.
func (s symbols) find(words []string) (found *symbol) {
	for _, word := range words {
		if found = s[word]; found == nil {
			return nil
		}
		s = found.members
	}
	return found
}

// text returns a file's content in the editor, or else on the disk. An unreadable file is empty.
func (e *server) text(path string) string {
	if text, isOpen := e.openFiles[path]; isOpen {
		return text
	}
	if st, err := os.Stat(path); err != nil || !st.Mode().IsRegular() {
		return ""
	}
	data, _ := bounded.ReadFile(path, scrolls.MaxSourceFile)
	return string(data)
}

// parseBlocks returns the top-level blocks of a text, as far as it can be parsed.
func parseBlocks(text, path string) hclsyntax.Blocks {
	if file, _ := scrolls.Parse([]byte(text), path); file != nil {
		if body, ok := file.Body.(*hclsyntax.Body); ok {
			return body.Blocks
		}
	}
	return nil
}

// blocksIn returns the top-level blocks of all files in a scroll's or module's directory, except those of one file.
func (e *server) blocksIn(dir, except string) (blocks hclsyntax.Blocks) {
	files, _ := scrolls.Files(dir) // the diagnostics report a missing module
	for _, file := range files {
		if file != except {
			blocks = append(blocks, parseBlocks(e.text(file), file)...)
		}
	}
	return blocks
}

// symbolsAt returns the names that the scroll of an open file declares, and those that golem provides. The file counts with
// the given text.
func (e *server) symbolsAt(path, text string) symbols {
	blocks := parseBlocks(text, path)
	if dir := filepath.Dir(path); findScrollOf(path) == dir {
		blocks = append(blocks, e.blocksIn(dir, path)...)
	}
	all := symbols{}
	e.addFacts(all.add("host").members, "host", facts.Blank())
	all.add("each").members.add("key")
	all.add("each").members.add("value")
	for _, block := range blocks {
		switch {
		case block.Type == "locals":
			for name, attr := range block.Body.Attributes {
				all.add("local").members.declare(name, "A local of this scroll.", attr.NameRange)
			}
		case block.Type == "data" && len(block.Labels) == 2:
			all.add("data").members.add(block.Labels[0]).members.declare(block.Labels[1], "A value that golem reads from the host.", block.DefRange())
		}
	}
	all.add("var").members = declared(blocks, "variable")
	e.addScrolls(all.add("scroll").members, blocks)
	return all
}

func (e *server) addFacts(to symbols, prefix string, values map[string]any) {
	for name, value := range values {
		fact, row := to.add(name), regexp.MustCompile("(?m)^\\|[^|]*`"+regexp.QuoteMeta(prefix+"."+name)+"`.* \\| (.*) \\|$")
		if found := row.FindStringSubmatch(e.Language); found != nil {
			fact.doc = found[1]
		}
		if inner, ok := value.(map[string]any); ok {
			e.addFacts(fact.members, prefix+"."+name, inner)
		}
	}
}

// addScrolls adds the scroll blocks among blocks, each with its module's outputs or its inner scroll blocks.
func (e *server) addScrolls(to symbols, blocks hclsyntax.Blocks) {
	for _, block := range blocks {
		if block.Type != "scroll" || len(block.Labels) != 1 {
			continue
		}
		scroll := to.declare(block.Labels[0], "", block.DefRange())
		if dir := moduleDir(block); dir != "" {
			scroll.members = declared(e.blocksIn(dir, ""), "output")
		} else {
			e.addScrolls(scroll.members, block.Body.Blocks)
		}
	}
}

// declared returns the blocks of one type, like "variable", by their labels.
func declared(blocks hclsyntax.Blocks, blockType string) symbols {
	all := symbols{}
	for _, block := range blocks {
		if block.Type == blockType && len(block.Labels) == 1 {
			all.declare(block.Labels[0], literalString(block, "description"), block.DefRange())
		}
	}
	return all
}

// literalString returns a block's argument if it is a constant string, and otherwise "".
func literalString(block *hclsyntax.Block, name string) string {
	attr := block.Body.Attributes[name]
	if attr == nil {
		return ""
	}
	value, diags := attr.Expr.Value(nil)
	isText := value.Type() == cty.String && value.IsKnown() && !value.IsNull()
	if diags.HasErrors() || !isText {
		return ""
	}
	return value.AsString()
}

// moduleDir returns the directory of the module that a block calls, or "".
func moduleDir(block *hclsyntax.Block) string {
	source := literalString(block, "source")
	if block.Type != "scroll" || source == "" {
		return ""
	}
	if filepath.IsAbs(source) {
		return source
	}
	return filepath.Join(filepath.Dir(block.TypeRange.Filename), source)
}

// moduleCallAt returns the block that calls a module and contains the offset, or nil.
func moduleCallAt(blocks hclsyntax.Blocks, offset int) *hclsyntax.Block {
	i := slices.IndexFunc(blocks, func(block *hclsyntax.Block) bool { return block.Range().ContainsOffset(offset) })
	switch {
	case i < 0:
		return nil
	case moduleDir(blocks[i]) != "":
		return blocks[i]
	}
	return moduleCallAt(blocks[i].Body.Blocks, offset)
}

// entryOf returns the start of a module's main.hcl, or else of its first file.
func entryOf(dir string) hcl.Range {
	files, _ := scrolls.Files(dir) // the diagnostics report a missing module
	if i := slices.IndexFunc(files, func(file string) bool { return strings.HasSuffix(file, "/main.hcl") }); len(files) > 0 {
		return hcl.Range{Filename: files[max(i, 0)]}
	}
	return hcl.Range{}
}
