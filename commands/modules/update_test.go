package modules

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"pgregory.net/rapid"

	_ "golem/e2e/steady" // the same cases at every run
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// copyOf writes files into a directory called site. If base is not nil, golem 1.1.0 copied that, and the files are what became of it.
func copyOf(t *testing.T, base, files fileContents) string {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "site")
	must(t, os.Mkdir(dir, 0o755))
	for name, text := range files {
		must(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o750))
	}
	if base != nil {
		from, err := Module{Name: "site", files: base}.Origin("1.1.0")
		must(t, errors.Join(err, os.WriteFile(filepath.Join(dir, from.Name), []byte(from.Text), 0o644)))
	}
	return dir
}

func readSite(t *testing.T, dir string, shipped fileContents, version string) *Copy {
	t.Helper()
	c, err := ReadCopy([]Module{{Name: "site", files: shipped}}, dir, version)
	must(t, err)
	return c
}

func wantFiles(t *testing.T, dir string, want fileContents) {
	t.Helper()
	got, err := readTree(os.DirFS(dir), ".")
	must(t, err)
	delete(got, OriginFile)
	delete(got, attributesFile)
	if !maps.Equal(got, want) {
		t.Errorf("the copy has %q, want %q", got, want)
	}
}

func TestAnUpdateKeepsEveryEditOrWritesNothing(t *testing.T) {
	const none, conflict = "(none)", "(conflict)"
	// A blank stands for the end of a line.
	for _, c := range []struct{ rule, file, base, yours, golems, want string }{
		{"unedited", "f", "a ", "a ", "b ", "b "},
		{"only edited", "f", "a ", "b ", "a ", "b "},
		{"apart", "f", "a b c ", "A b c ", "a b C ", "A b C "},
		{"the same edit", "f", "a b c ", "A b c ", "A b C ", "A b C "},
		{"one line", "f", "a b c ", "a X c ", "a Y c ", conflict},
		{"neighbours", "f", "a b c ", "a b X c ", "a B c ", conflict},
		{"above and below", "f", "a ", "top a end ", "x a y ", "top x a y end "},
		{"around a new text", "f", "a ", "top a end ", "b ", "top b end "},
		{"golem's line is not doubled", "f", "a ", "a y end ", "a y ", conflict},
		{"CRLF, unedited", "f", "a ", "a\r ", "b ", "b\r "},
		{"CRLF, edited", "f", "a b c ", "A\r b\r c\r ", "a b C ", "A\r b\r C\r "},
		{"new", "sub/f", none, none, "a ", "a "},
		{"new on both sides", "f", none, "a ", "b ", conflict},
		{"the user's own", "f", none, "a ", none, "a "},
		{"dropped", "f", "a ", "a ", none, none},
		{"dropped and edited", "f", "a ", "b ", none, conflict},
		{"deleted", "f", "a ", none, "a ", none},
		{"deleted and changed", "f", "a ", none, "b ", conflict},
		{"a deleted README", Readme, "a ", none, "b ", none},
		{"an argument twice", "f.hcl", "a=1 b=1 ", "x=1 a=1 b=1 ", "a=1 b=1 x=2 ", conflict},
	} {
		t.Run(c.rule, func(t *testing.T) {
			version := func(text, other string) fileContents {
				if text == none {
					return fileContents{"another": other}
				}
				return fileContents{"another": other, c.file: strings.ReplaceAll(text, " ", "\n")}
			}
			yours, golems := version(c.yours, "old"), version(c.golems, "new")
			dir := copyOf(t, version(c.base, "old"), yours)
			_, err := readSite(t, dir, golems, "1.2.0").Update("1.2.0")
			want, age := version(c.want, "new"), Current
			if c.want == conflict && errors.As(err, new(*ConflictError)) {
				want, age, err = yours, Old, nil
			}
			must(t, err)
			wantFiles(t, dir, want)
			if got := readSite(t, dir, golems, "1.2.0").Age; got != age {
				t.Errorf("the copy is %s, want %s", got, age)
			}
			if info, err := os.Stat(dir + "/another"); err != nil || info.Mode()&0o100 == 0 {
				t.Errorf("a file lost its mode: %v", err)
			}
		})
	}
}

func TestEditsOfDistantLinesAlwaysMerge(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var base, yours, golems, want string
		for i, by := range rapid.SliceOfN(rapid.IntRange(0, 3), 80, 120).Draw(t, "who") { // more changes than one diff finds
			old := fmt.Sprintf("old %d\nsame %[1]d\n", i)
			next := strings.Repeat(fmt.Sprintf("new %d\n", i), i%3) + fmt.Sprintf("same %d\n", i)
			text := map[bool]string{false: old, true: next}
			base, yours, golems, want = base+old, yours+text[by == 3], golems+text[by < 2], want+text[by != 2]
		}
		if got, conflicts, err := merge("f", base, yours, golems); got != want {
			t.Fatalf("conflicts %v, error %v:\n%s", conflicts, err, got)
		}
	})
}

func TestACopyFromANewerGolemStaysAsItIs(t *testing.T) {
	newer := fileContents{"f": "newer\n"}
	dir := copyOf(t, newer, newer)
	if _, err := readSite(t, dir, fileContents{"f": "older\n"}, "1.0.9").Update("1.0.9"); err == nil || !strings.Contains(err.Error(), "newer golem (1.1.0") {
		t.Errorf("the update says %v", err)
	}
	wantFiles(t, dir, newer)
	if age := readSite(t, dir, newer, "1.0.9").Age; age != Current {
		t.Errorf("the same module from a newer golem is %s", age)
	}
}

func TestACopyWithoutAnOriginIsKnownByItsLines(t *testing.T) {
	first, err := unzip(firstReleaseZip, "site")
	must(t, err)
	around := func(version fileContents, above, below string) fileContents {
		edited := fileContents{}
		for name, text := range version {
			edited[name] = above + text + below
		}
		return edited
	}
	present := around(first, "# mended\n", "")
	halfway := maps.Clone(present)
	halfway["main.hcl"] = first["main.hcl"]
	for _, c := range []struct{ copied, want fileContents }{
		{first, present},
		{halfway, present},
		{around(first, "", "# mine\n"), around(present, "", "# mine\n")},
		{around(present, "", "# mine\n"), around(present, "", "# mine\n")},
	} {
		dir := copyOf(t, nil, c.copied)
		_, err := readSite(t, dir, present, "1.1.0").Update("1.1.0")
		must(t, err)
		wantFiles(t, dir, c.want)
		if readSite(t, dir, present, "1.1.0").GolemVersion != "1.1.0" {
			t.Error("the copy got no origin")
		}
	}
	if readSite(t, copyOf(t, nil, fileContents{"main.hcl": "apt \"nginx\" {}\n"}), present, "1.1.0") != nil {
		t.Error("the user's own module of that name is taken for a copy")
	}
}

func TestAHugeFileInACopyIsRefusedByItsSize(t *testing.T) {
	files := fileContents{"main.hcl": "a\n"}
	for _, name := range []string{"main.hcl", OriginFile} {
		dir := copyOf(t, files, files)
		must(t, os.Truncate(filepath.Join(dir, name), 8<<30))
		_, err := ReadCopy([]Module{{Name: "site", files: files}}, dir, "1.2.0")
		if err == nil || !strings.Contains(err.Error(), name+": it is too large") {
			t.Errorf("%s: %v", name, err)
		}
	}
}
