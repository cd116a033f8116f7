package modules

import (
	"archive/zip"
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
)

// blocksOf returns the blocks of one type in a version of a module, at any depth.
func blocksOf(t *testing.T, version fileContents, kind string) (all []*hclsyntax.Block) {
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

// releasedCopies returns, by release, a zip archive of the copies that golem add wrote.
func releasedCopies(t *testing.T) map[string][]byte {
	t.Helper()
	archives := map[string][]byte{"245d7e80": firstReleaseZip}
	files, err := filepath.Glob("../../e2e/testdata/released/*/modules.zip")
	if err != nil || len(files) == 0 {
		t.Fatalf("no release has its modules in the tests' data: %v", err)
	}
	for _, file := range files {
		archives[filepath.Base(filepath.Dir(file))], err = os.ReadFile(file)
		must(t, err)
	}
	return archives
}

func TestEachReleasedCopyIsUpdatedToTodaysModule(t *testing.T) {
	const version = "99.0.0"
	all, err := All()
	must(t, err)
	for release, data := range releasedCopies(t) {
		archive, err := zip.NewReader(bytes.NewReader(data), int64(len(data)))
		must(t, err)
		root := t.TempDir()
		must(t, os.CopyFS(root, archive))
		copies, err := os.ReadDir(root)
		must(t, err)
		for _, e := range copies {
			t.Run(release+"/"+e.Name(), func(t *testing.T) {
				at := slices.IndexFunc(all, func(m Module) bool { return m.Name == e.Name() })
				if at < 0 {
					t.Fatal("the module is gone")
				}
				dir := filepath.Join(root, e.Name())
				c, err := ReadCopy(all, dir, version)
				must(t, err)
				_, err = c.Update(version)
				must(t, err)
				wantFiles(t, dir, all[at].files)
			})
		}
	}
}

func TestAnEditOfASiteIsNotMergedIntoTheServerForOtherNames(t *testing.T) {
	const name, edit = "site.conf.tftpl", "    add_header X-Edited yes;\n"
	today, err := embeddedModules.ReadFile("site/" + name)
	must(t, err)
	merges := 0
	for release, archive := range releasedCopies(t) {
		released, err := unzip(archive, "site")
		must(t, err)
		base := string(released[name])
		key := strings.Index(base, "ssl_certificate_key")
		at := key + strings.Index(base[key:], "\n") + 1
		merged, conflicts, err := merge(name, base, base[:at]+edit+base[at:], string(today))
		must(t, err)
		if len(conflicts) > 0 {
			continue
		}
		merges++
		above, _, _ := strings.Cut(merged, edit)
		if server := above[strings.LastIndex(above, "\nserver {"):]; !strings.Contains(server, "domains") {
			t.Errorf("%s: the edit is in %s", release, server)
		}
	}
	if merges == 0 {
		t.Error("the edit conflicts in every release")
	}
}

func TestModulesKeepTheirReleasedInputsAndOutputs(t *testing.T) {
	for release, archive := range releasedCopies(t) {
		t.Run(release, func(t *testing.T) { wantInputsAndOutputs(t, archive) })
	}
}

func wantInputsAndOutputs(t *testing.T, archive []byte) {
	all, err := All()
	must(t, err)
	for _, m := range all {
		released, err := unzip(archive, m.Name)
		must(t, err)
		for _, kind := range []string{"variable", "output"} {
			gone, wasRequired := map[string]bool{}, map[string]bool{}
			isRequired := func(b *hclsyntax.Block) bool { return kind == "variable" && b.Body.Attributes["default"] == nil }
			for _, b := range blocksOf(t, released, kind) {
				gone[b.Labels[0]], wasRequired[b.Labels[0]] = true, isRequired(b)
			}
			for _, b := range blocksOf(t, m.files, kind) {
				delete(gone, b.Labels[0])
				if len(released) > 0 && isRequired(b) && !wasRequired[b.Labels[0]] {
					t.Errorf("%s: the variable %s needs a default", m.Name, b.Labels[0])
				}
			}
			for name := range gone {
				t.Errorf("%s: the %s %s is gone", m.Name, kind, name)
			}
		}
	}
}

// Without a description, a plan shows a command's guards and a check's arguments.
func TestEachCommandAndCheckOfAModuleHasADescription(t *testing.T) {
	all, err := All()
	must(t, err)
	for _, m := range all {
		for _, block := range append(blocksOf(t, m.files, "command"), blocksOf(t, m.files, "check")...) {
			if block.Body.Attributes["description"] == nil {
				t.Errorf("%s: the %s at %s has no description", m.Name, block.Type, block.DefRange())
			}
		}
	}
}

func TestEachVariableWithAnObjectTypeIsStrict(t *testing.T) {
	all, err := All()
	must(t, err)
	for _, m := range all {
		for _, v := range blocksOf(t, m.files, "variable") {
			at := v.Body.Attributes["type"].Range()
			if strings.Contains(m.files[at.Filename][at.Start.Byte:at.End.Byte], "object(") && v.Body.Attributes["strict"] == nil {
				t.Errorf("%s: the variable %s needs strict = true", m.Name, v.Labels[0])
			}
		}
	}
}
