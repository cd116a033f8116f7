package modules

import (
	"strings"
	"testing"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
)

// blocksOf returns the blocks of one type in a version of a module, at any depth.
func blocksOf(t *testing.T, version texts, kind string) (all []*hclsyntax.Block) {
	t.Helper()
	var walk func(body *hclsyntax.Body)
	walk = func(body *hclsyntax.Body) {
		for _, block := range body.Blocks {
			if block.Type == kind {
				all = append(all, block)
			}
			walk(block.Body)
		}
	}
	for name, text := range version {
		if strings.HasSuffix(name, ".hcl") {
			file, diags := hclsyntax.ParseConfig([]byte(text), name, hcl.InitialPos)
			if diags.HasErrors() {
				t.Fatal(diags)
			}
			walk(file.Body.(*hclsyntax.Body))
		}
	}
	return all
}

func TestNoCommandOfAModuleIsNamedAfterTheBlock(t *testing.T) {
	all, err := All()
	must(t, err)
	for _, m := range all {
		for _, command := range blocksOf(t, m.files, "command") {
			if command.Body.Attributes["global"] == nil {
				t.Errorf("%s: a renamed block would undo the command %s; it needs global = true", m.Name, command.Labels[0])
			}
		}
	}
}

func TestReleasedInputsAndOutputsStay(t *testing.T) {
	all, err := All()
	must(t, err)
	for _, m := range all {
		first, err := unpack(firstRelease, m.Name)
		must(t, err)
		for _, kind := range []string{"variable", "output"} {
			gone, wasRequired := map[string]bool{}, map[string]bool{}
			isRequired := func(b *hclsyntax.Block) bool { return kind == "variable" && b.Body.Attributes["default"] == nil }
			for _, b := range blocksOf(t, first, kind) {
				gone[b.Labels[0]], wasRequired[b.Labels[0]] = true, isRequired(b)
			}
			for _, b := range blocksOf(t, m.files, kind) {
				delete(gone, b.Labels[0])
				if len(first) > 0 && isRequired(b) && !wasRequired[b.Labels[0]] {
					t.Errorf("%s: the variable %s needs a default", m.Name, b.Labels[0])
				}
			}
			for name := range gone {
				t.Errorf("%s: the %s %s is gone", m.Name, kind, name)
			}
		}
	}
}
