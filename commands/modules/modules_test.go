package modules

import (
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

func TestEachModuleDescribesItselfAndHasACheck(t *testing.T) {
	all, err := All()
	if err != nil || len(all) == 0 {
		t.Fatalf("%d modules: %v", len(all), err)
	}
	variable := regexp.MustCompile(`(?ms)^variable "(\w+)" \{\n(.*?)^\}`)
	for _, m := range all {
		if !strings.HasSuffix(m.Summary, ".") || len(m.Summary) > 65 {
			t.Errorf("%s: the first paragraph of its README is no sentence that fits the list: %q", m.Name, m.Summary)
		}
		if !strings.HasPrefix(m.ExampleBlock, `scroll "`) || !strings.Contains(m.ExampleBlock, `"./modules/`+m.Name+`"`) {
			t.Errorf("%s: the first hcl block of its README does not use it:\n%s", m.Name, m.ExampleBlock)
		}
		var source string
		for name, text := range m.files {
			if strings.HasSuffix(name, ".hcl") {
				source += text
			}
		}
		if !strings.Contains(source, `check "`) || !strings.Contains(source, "validation {") {
			t.Errorf("%s has no check, or validates no variable", m.Name)
		}
		for _, v := range variable.FindAllStringSubmatch(source, -1) {
			if !strings.Contains(v[2], "  type ") || !strings.Contains(v[2], "  description ") {
				t.Errorf("%s: the variable %s lacks a type or a description", m.Name, v[1])
			}
		}
	}
}

func TestEachModuleHasTheFilesOfItsFolderAndItsLinks(t *testing.T) {
	all, err := All()
	must(t, err)
	for _, m := range all {
		inSource, err := readTree(os.DirFS("."), m.Name)
		must(t, err)
		inSource[Readme] = m.Readme
		if !maps.Equal(m.files, inSource) {
			t.Errorf("%s has %v, and its folder %v", m.Name, slices.Sorted(maps.Keys(m.files)), slices.Sorted(maps.Keys(inSource)))
		}
	}
}

func TestACopysReadmeLinksToTheCopyBesideIt(t *testing.T) {
	firewall, err := readModule("firewall")
	must(t, err)
	if readme := firewall.files[Readme]; !strings.Contains(readme, "](../open-port/README.md)") {
		t.Errorf("the README of firewall has no link to that of open-port:\n%s", readme)
	}
}

// The examples link to the modules' folders, which have neither a README nor an OriginFile.
func TestAFolderOfTheSourceCountsAsACurrentCopy(t *testing.T) {
	all, err := All()
	must(t, err)
	for _, m := range all {
		c, err := ReadCopy(all, m.Name, "2.0.0")
		must(t, err)
		if c == nil || c.Age != Current {
			t.Errorf("the folder %s is not recognized as a current copy", m.Name)
		}
	}
}
