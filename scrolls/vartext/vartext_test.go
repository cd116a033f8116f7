package vartext

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	_ "golem/e2e/steady" // the same draws at every run
	"golem/scrolls"
)

func mustParse(t rapid.TB, src string) *Text {
	t.Helper()
	text, err := Parse("vars", []byte(src))
	if err != nil {
		t.Fatalf("%q: %v", src, err)
	}
	return text
}

func TestSetKeepsTheCommentsAndTheOtherVariables(t *testing.T) {
	for _, c := range []struct{ before, after string }{
		{"", "a = \"new\"\n"},
		{"# top", "# top\na = \"new\"\n"},
		{"b = 1", "b = 1\na = \"new\"\n"},
		{"# top\na   = (1) # why\n\nlong = [\n  1, # one\n]\n# end\n", "# top\na   = \"new\" # why\n\nlong = [\n  1, # one\n]\n# end\n"},
		{"a = <<-END\n  x\n  END\nb = <<END\n=======\nEND\n", "a = \"new\"\nb = <<END\n=======\nEND\n"},
		{"/* x */ a = 1 /* y\nz */ // w\nb = 2\n", "/* x */ a = \"new\" /* y\nz */ // w\nb = 2\n"},
		{"\uFEFF# top\r\na = 1\r\nb = 2\r\n", "# top\na = \"new\"\nb = 2\n"},
		{`{"//": "top", "b": {"c": 1.50}}`, "{\n  \"//\": \"top\",\n  \"b\": {\"c\": 1.50},\n  \"a\": \"new\"\n}\n"},
	} {
		text := mustParse(t, c.before)
		text.Set("a", "new")
		if diff := cmp.Diff(c.after, string(text.Bytes())); diff != "" {
			t.Errorf("%q:\n%s", c.before, diff)
		}
	}
}

func TestATextThatIsSetIsReadBackUnchanged(t *testing.T) {
	pieces := rapid.SampledFrom([]string{"$", "%", "{", "}", "${", "%{", "~", `"`, `\`, "\n", "\r", "\t", "é", "\u2028", "\uFEFF", "😀", "a", "<<<<<<< ours\n"})
	rapid.Check(t, func(t *rapid.T) {
		value := strings.Join(rapid.SliceOf(pieces).Draw(t, "pieces"), "")
		text := mustParse(t, rapid.SampledFrom([]string{"", "{}"}).Draw(t, "file"))
		text.Set("a", value)
		if got := mustParse(t, string(text.Bytes())).find("a").value.AsString(); got != value {
			t.Fatalf("got %q, want %q", got, value)
		}
	})
}

func TestAMergeTakesEachSidesChanges(t *testing.T) {
	const conflictOfA = "<<<<<<< ours\na = 2\n=======\na = 3\n>>>>>>> theirs\n"
	for name, c := range map[string]struct{ base, ours, theirs, want, conflicts string }{
		"neighbours":                 {"a = 1\nb = 1\n", "a = 2\nb = 1\n", "a = 1\nb = 2\n", "a = 2\nb = 2\n", ""},
		"both add":                   {"# top\n", "# top\na = 1\n", "# top\n# of b\nb = 1\n", "# top\na = 1\n# of b\nb = 1\n", ""},
		"an insertion":               {"# top\na = 1\n", "# top\na = 2\n", "# top\nb = 1\na = 1\n", "# top\nb = 1\na = 2\n", ""},
		"both delete":                {"# of a\na = 1\nb = 1\nc = 1\n", "b = 1\nc = 1\n", "# of a\na = 1\nb = 1\n", "b = 1\n", ""},
		"the same change":            {"a = 1\n", "a = \"x\\n\"\n", "a = <<E\nx\nE\n", "a = \"x\\n\"\n", ""},
		"a new alignment":            {"a = 1\n", "a   = 1\nbbb = 1\n", "a = 2\n", "a = 2\nbbb = 1\n", ""},
		"a comment and a value":      {"a = 1\n", "a = 2\n", "# new\na = 1 # why\n# end\n", "# new\na = 2 # why\n# end\n", ""},
		"a comment and a heredoc":    {"a = 1\n", "a = <<E\nx\nE\n", "a = 1 # why\n", "a = <<E\nx\nE\n# why\n", ""},
		"two comments":               {"# top\na = 1\n", "# top\n# o\na = 1\n", "# top\n# t\na = 1\n", "# top\n# o\n# t\na = 1\n", ""},
		"a comment and a deletion":   {"a = 1\nb = 1\n", "b = 1\n", "# keep\na = 1\nb = 1\n", "# keep\nb = 1\n", ""},
		"CRLF and a BOM":             {"a = <<E\nx\nE\n", "\uFEFFa = <<E\r\nx\r\nE\r\nb = 1\r\n", "a = 2\n", "a = 2\nb = 1\n", ""},
		"JSON":                       {`{"a": 1, "b": 1}`, `{"a": 2, "b": 1}`, `{"a": 1, "c": [1]}`, "{\n  \"a\": 2,\n  \"c\": [1]\n}\n", ""},
		"two values":                 {"a = 1\nb = 1\n", "a = 2\nb = 1\n", "a = 3\nb = 2\n", conflictOfA + "b = 2\n", "a"},
		"two new values":             {"", "a = 2\n", "a = 3\n", conflictOfA, "a"},
		"they delete what we change": {"a = 1\n", "a = 2\n", "", "<<<<<<< ours\na = 2\n=======\n>>>>>>> theirs\n", "a"},
		"we delete what they change": {"a = 1\n", "", "a = 3\n", "<<<<<<< ours\n=======\na = 3\n>>>>>>> theirs\n", "a"},
	} {
		merged, conflicts := Merge(mustParse(t, c.base), mustParse(t, c.ours), mustParse(t, c.theirs))
		if diff := cmp.Diff(c.want, string(merged.Bytes())); diff != "" || strings.Join(conflicts, " ") != c.conflicts {
			t.Errorf("%s: the conflicts are %v\n%s", name, conflicts, diff)
		}
		if err := scrolls.CheckVariableFile("vars", merged.Bytes()); (err != nil) != (c.conflicts != "") {
			t.Errorf("%s: a load of the result: %v", name, err)
		}
	}
}

func TestAConflictInTheBaseConflictsAgainUnlessBothSidesAgree(t *testing.T) {
	for _, file := range []string{"b = 1\na = N\n", `{"b": 1, "a": N}`} {
		with := func(n string) *Text { return mustParse(t, strings.Replace(file, "N", n, 1)) }
		inner, _ := Merge(with("1"), with("2"), with("3"))
		base, err := ParseBase("vars", inner.Bytes())
		if err != nil {
			t.Fatal(err)
		}
		_, differing := Merge(base, with("2"), with("3"))
		if _, agreeing := Merge(base, with("3"), with("3")); len(differing) != 1 || len(agreeing) != 0 {
			t.Errorf("%s: the conflicts are %v and %v", file, differing, agreeing)
		}
	}
}
