package manual

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
)

// internalWords are golem's own words for its parts, and words that a reader has to decode, with what to say instead.
// Names that are typed, or that programs read, keep their spelling: on_undeclare, "settled".
var internalWords = map[string]string{
	`lineages?`:                 "the scroll, by its name",
	`in force`:                  "managed",
	`enact(s|ed|ing)?`:          "apply",
	`settled?|settles|settling`: "done",
	`undeclar(e|es|ing)`:        "remove from the scroll",
	`found state`:               "original",
	`due|owed`:                  "pending",
	`surfaces?|layers?|sorts?`:  "file, glyph, kind",
	`turns?|sweeps?|last wave`:  "step, cleaning up",
	`ledger|cid`:                "journal, version",
	`(take|give|put)[sn]? (\S+ )?back|taking (\S+ )?back|giving (\S+ )?back|putting (\S+ )?back|(took|gave) (\S+ )?back`: "undo, roll back, restore",
	`revers(e|es|ed|ing)|go(es)? back`: "undo, roll back",
}

// notOurs are phrases of others that hold such a word, one that programs read, and the two of a rollback with data.
var notOurs = regexp.MustCompile(`writable layer|\(last wave\)|reverse prox|[Rr]everse Provides|golem\.cid|\|due to errors\||not loaded due to errors|data goes back to|application, and go back`)

// code is what a page or a help text quotes: commands, keys and output, with whatever words.
var code = regexp.MustCompile("(?ms)^```.*?^```$|`[^`]*`|\\]\\([^)]*\\)")

// forDevelopers are the pages that explain golem's own words.
var forDevelopers = regexp.MustCompile(`CONTRIBUTING|new-kind|testing|architecture|file-and-service|glossary|/docs/design/`)

// TestGolemSaysNoInternalWord looks through every text that golem could print, the help of each command, and every page for
// its users, of which golem explain prints some.
func TestGolemSaysNoInternalWord(t *testing.T) {
	t.Parallel()
	words := map[*regexp.Regexp]string{}
	for word, better := range internalWords {
		words[regexp.MustCompile(`(?i)(^|[^\w-])(`+word+`)($|[^\w-])`)] = better
	}
	check := func(where, text string) {
		text = notOurs.ReplaceAllString(text, "")
		for word, better := range words {
			if found := word.FindStringSubmatch(text); found != nil {
				t.Errorf("%s: %q; say: %s\n\t%s", where, found[2], better, text)
			}
		}
	}
	for _, page := range pages(t) {
		if forDevelopers.MatchString(page) {
			continue
		}
		for _, paragraph := range regexp.MustCompile(`\n\n|\n[|-] `).Split(code.ReplaceAllString(harness.ReadPage(t, page), ""), -1) {
			check(page, strings.Join(strings.Fields(paragraph), " "))
		}
	}
	for _, name := range append(commands(t), "") {
		for _, paragraph := range strings.Split(helpOf(t, name), "\n\n") {
			check("golem "+name+" --help", paragraph)
		}
	}
	texts := 0
	for _, dir := range []string{"scrolls", "state", "reconcilers", "plan", "apply", "commands"} {
		err := filepath.WalkDir("../../"+dir, func(path string, entry fs.DirEntry, err error) error {
			if err != nil || entry.IsDir() || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") || strings.Contains(path, "/testkit/") { // which only tests import
				return err
			}
			return eachText(path, func(line int, text string) {
				texts++
				check(path+":"+strconv.Itoa(line), text)
			})
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	if texts < 3000 {
		t.Fatalf("only %d texts", texts)
	}
}

// sql is how the journal's statements are told from texts.
var sql = regexp.MustCompile(`\b(SELECT|INSERT|UPDATE|DELETE|CREATE|FROM|JOIN|WHERE|AND|ORDER BY|DROP)\b`)

// eachText hands out the strings of a Go file that have several words. Parts that are added are one.
func eachText(path string, do func(line int, text string)) error {
	files := token.NewFileSet()
	file, err := parser.ParseFile(files, path, nil, 0)
	if err != nil {
		return err
	}
	ast.Inspect(file, func(n ast.Node) bool {
		expression, ok := n.(ast.Expr)
		if !ok {
			return true
		}
		text, ok := constant(expression)
		if ok && strings.Contains(strings.TrimSpace(text), " ") && !sql.MatchString(text) {
			do(files.Position(n.Pos()).Line, text)
		}
		return !ok
	})
	return nil
}

// constant is the value of strings that are added.
func constant(e ast.Expr) (string, bool) {
	switch e := e.(type) {
	case *ast.BasicLit:
		if e.Kind == token.STRING {
			text, err := strconv.Unquote(e.Value)
			return text, err == nil
		}
	case *ast.BinaryExpr:
		a, one := constant(e.X)
		b, two := constant(e.Y)
		return a + b, one && two && e.Op == token.ADD
	}
	return "", false
}
