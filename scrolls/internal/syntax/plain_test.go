package syntax

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
)

// everyScroll returns every text of HCL in the repository: files, parts of scripts, and blocks in pages.
func everyScroll(t testing.TB) map[string]string {
	all := map[string]string{}
	inScript, inPage := regexp.MustCompile(`(?ms)^-- (\S+\.hcl) --\n(.*?)(^-- |\z)`), regexp.MustCompile("(?ms)^```hcl\n(.*?)^```")
	err := filepath.WalkDir("../../..", func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		kind := filepath.Ext(path)
		if kind != ".hcl" && kind != ".txtar" && kind != ".md" && kind != ".txt" {
			return nil
		}
		text, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		if kind == ".hcl" {
			all[path] = string(text)
		}
		for i, part := range inScript.FindAllStringSubmatch(string(text), -1) {
			all[fmt.Sprint(path, i, part[1])] = part[2]
		}
		for i, part := range inPage.FindAllStringSubmatch(string(text), -1) {
			all[fmt.Sprint(path, i)] = part[1]
		}
		return nil
	})
	if err != nil || len(all) < 300 {
		t.Fatalf("%d scrolls, %v", len(all), err)
	}
	return all
}

// plainCases are what plain blocks may hold, and where they end.
var plainCases = []string{
	"", "\n", "# only this\n", "  a = true\n", "a = \"\"\n", "a = \"x\" # y\n", "a = \"100%\"\n", "a = \"$5 %d $\"\n", "a = \"$${x} %%{y}\"\n",
	"a = \"\\\"\\\\\\n\\t\"\n", "a = \"\\u00e4\"\n", "a = \"ü\"\n", "# ü\na = \"x\"\n", "a = \"${b}\"\n", "a = \"${ b.c-d } x\"\n", "a = \"${b}${c}\"\n",
	"a = \"x${f(\"}\", [1])}y\"\n", "a = \"x${~ b ~}y\"\n", "a = \"%{ if b }x%{ endif }\"\n", "a = \"${true}\"\n", "a = b\n", "a = b.c.d\n", "a = b[0].c\n", "a = b.*.c\n",
	"a = null\n", "a = 5\n", "a = 5 / 2 # x\n", "a = [\n  \"b\", # c\n  \"d\",\n]\n", "a = {\n  b = \"c\"\n}\n", "a = f(\n  b,\n)\nc = d\n", "a = f(b) == c ? 1 : 2\n",
	"a = <<E\nE\n", "a = <<E\nx\n  y\nE\n", "a = <<-E\n    x\n\n      y\n  \n    E\n", "a = <<-E\n  ${b} c\n    ${d}\n  E\nf = 1\n", "a = <<-E\n${b} c\n  d\n  E\n",
	"a = <<E\n5$ 5%\n$\nE\n", "a = <<E\nü ${b}\nE\n", "a = <<-E\n\tx\n\t  y\n\tE\n", "a = <<E\n$${x}\nE\n", "a = <<E\nx\n  E  \nb = 1\n", "a = <<E\n%{ for x in y }\nz\n%{ endfor }\nE\n",
	"a = <<E\n${f(\n1)}\nE\n", "a = <<-E\n  ${\"b\"}\n  E\n", "b {}\n", "b { }\n", "b \"c\" d {\n}\n", "b { c = \"d\" }\n", "b { c = d }\ne = f\n", "b { # x\n  c = [\"d\"] // y\n}\n", "b {\n  c = 1 }\n",
	"b {\n  c {\n    d = <<E\n}\nE\n  }\n}\n", "b {\n  c = \"ü\"\n}\nd {\n  e = 1\n}\n", "a = 1\na = 2\n", "/* x */ a = 1\n", "a /* x */ = 1\n", "a = 1 /* x */\n", "b \"${c}\" {}\n", "a = \"b\" \"c\"\n",
	"a = \"b\n\"\n", "a = x ü\n", "ä = 1\n", "a: 1\n", "a = -b\n", "a = !b\n", "a = b.0\n", "a = b::c()\n", "b\n{\n}\n", "a =\n1\n", "a = <<E\nx", "a = (1 +\n2)\n", "a = b // c\n", "a = {b=<<E\nx\nE\n}\n",
}

// sameAsLibrary fails if a file is read otherwise than the library reads it. It says whether it was read without it.
func sameAsLibrary(t testing.TB, name, src string) bool {
	t.Helper()
	file, _ := ParsePlain([]byte(src), "x.hcl")
	if file == nil {
		return false
	}
	want, diags := hclsyntax.ParseConfig([]byte(src), "x.hcl", hcl.InitialPos)
	if len(diags) > 0 {
		t.Errorf("%s: the library finds a mistake: %v\n%s", name, diags, src)
	} else if !reflect.DeepEqual(file, want) {
		t.Errorf("%s: the tree is not the library's\n%s\n%s", name, src, differs(reflect.ValueOf(file), reflect.ValueOf(want), "file"))
	}
	return true
}

// differs names the first place in which two trees differ.
func differs(a, b reflect.Value, at string) string {
	if !a.IsValid() || !b.IsValid() || a.Type() != b.Type() {
		return fmt.Sprintf("%s: %v, want %v", at, a, b)
	}
	switch a.Kind() {
	case reflect.Pointer, reflect.Interface:
		if !a.IsNil() && !b.IsNil() {
			return differs(a.Elem(), b.Elem(), at)
		}
	case reflect.Struct:
		for i := range a.NumField() {
			if text := differs(a.Field(i), b.Field(i), at+"."+a.Type().Field(i).Name); text != "" {
				return text
			}
		}
		return ""
	case reflect.Slice:
		if a.Len() == b.Len() && a.IsNil() == b.IsNil() {
			for i := range a.Len() {
				if text := differs(a.Index(i), b.Index(i), fmt.Sprintf("%s[%d]", at, i)); text != "" {
					return text
				}
			}
			return ""
		}
	case reflect.Map:
		for _, key := range b.MapKeys() {
			if text := differs(a.MapIndex(key), b.MapIndex(key), fmt.Sprintf("%s[%v]", at, key)); text != "" {
				return text
			}
		}
		return ""
	}
	if fmt.Sprintf("%#v", a) == fmt.Sprintf("%#v", b) {
		return ""
	}
	return fmt.Sprintf("%s: %#v, want %#v", at, a, b)
}

func TestPlainBlocksAreReadAsTheLibraryReadsThem(t *testing.T) {
	for _, src := range plainCases {
		sameAsLibrary(t, "a case", src)
	}
	plain, all := 0, everyScroll(t)
	for name, src := range all {
		if sameAsLibrary(t, name, src) {
			plain++
		}
	}
	t.Logf("%d of %d scrolls are read without the library", plain, len(all))
	if plain < len(all)/2 {
		t.Errorf("only %d of %d scrolls are read without the library", plain, len(all))
	}
}

func FuzzPlain(f *testing.F) {
	for _, src := range plainCases {
		f.Add(src)
	}
	for _, src := range everyScroll(f) {
		if len(src) < 2000 {
			f.Add(src)
		}
	}
	f.Fuzz(func(t *testing.T, src string) {
		if Check([]byte(src), "x.hcl") == nil && utf8.ValidString(src) {
			sameAsLibrary(t, "fuzz", src)
		}
	})
}

// TestWhatIsNestedTooDeepIsNotPlain: the reader recurses, and a stack that is used up cannot be caught.
func TestWhatIsNestedTooDeepIsNotPlain(t *testing.T) {
	const deep = 200_000
	for _, src := range []string{
		strings.Repeat("a {\n", deep) + strings.Repeat("}\n", deep),
		"a = " + strings.Repeat("[", deep) + strings.Repeat("]", deep) + "\n",
		"a = " + strings.Repeat("\"${", deep) + "b" + strings.Repeat("}\"", deep) + "\n",
		"a = b" + strings.Repeat(" + b", deep) + "\n",
	} {
		if file, _ := ParsePlain([]byte(src), "x.hcl"); file != nil {
			t.Errorf("%.20s… is read", src)
		}
	}
}

// TestALongHeredocIsPlain: the time that the library takes for one grows with the square of its lines.
func TestALongHeredocIsPlain(t *testing.T) {
	src := "file \"/etc/long\" {\n  content = <<-EOT\n" + strings.Repeat("    another line of ${local.text}, and what follows it\n    and one without\n    and one more\n", 15_000) + "  EOT\n}\n"
	if file, _ := ParsePlain([]byte(src), "x.hcl"); file == nil {
		t.Fatal("the library has to read it")
	}
}
