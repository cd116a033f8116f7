package formats

import (
	"maps"
	"strings"
	"testing"

	"github.com/compose-spec/compose-go/v2/dotenv"
	"pgregory.net/rapid"
)

const composeText = "# the shop\nAPP_NAME=My Shop\nKEY=<your key>\nURI=mongodb://h/?a=b&w=majority\nTITLE=Bob's shop\nNOTE=\"if you do it, case by case\" # why\n\nEMPTY=\nLAST=a#b # c\n"

// TestComposeEnvFilesAreEditedEvenIfNoShellCanReadThem are .env files that no shell could read.
func TestComposeEnvFilesAreEditedEvenIfNoShellCanReadThem(t *testing.T) {
	wish := func(key string, value any) Wish { return Wish{Steps: steps(key), Value: value, Dialect: "compose"} }
	sub := strings.NewReplacer
	runLineCases(t, env, []lineCase{
		{"blanks without quotes", composeText, wish("APP_NAME", "Our Shop"), sub("My Shop", `"Our Shop"`).Replace(composeText), ""},
		{"angle brackets", composeText, wish("KEY", "s3cret"), sub("<your key>", "s3cret").Replace(composeText), ""},
		{"an ampersand", composeText, wish("URI", "mongodb://i/?a=b&w=1"), sub("mongodb://h/?a=b&w=majority", `"mongodb://i/?a=b&w=1"`).Replace(composeText), ""},
		{"an apostrophe", composeText, wish("TITLE", "Shop"), sub("Bob's shop", "Shop").Replace(composeText), ""},
		{"a shell's words in quotes", composeText, wish("NOTE", "then"), sub("if you do it, case by case", "then").Replace(composeText), ""},
		{"true already, however it is spelled", composeText, wish("APP_NAME", "My Shop"), composeText, ""},
		{"a comment needs a blank", composeText, wish("LAST", "a#b"), composeText, ""},
		{"a new one", composeText, wish("NEW", "x"), composeText + "NEW=x\n", ""},
		{"a variable in it is no text", "A=$B\n", wish("A", "$B"), "A='$B'\n", ""},
		{"a script is still a script", "if x; then\n  A=1\nfi\n", wish("A", "2"), "", "line 2, column 3: it stands inside a condition"},
		{"an open quote", "A=1\nB=\"x\nC=2\n", wish("A", "2"), "", "line 2, column 3: a quote is not closed"},
	})
}

// TestDockerComposeReadsTheDeclaredValues asks docker compose's own reader what a file says after an edit.
func TestDockerComposeReadsTheDeclaredValues(t *testing.T) {
	line := rapid.SampledFrom([]string{
		"", "# it's a note", "A=1", "A='x y'", "B=My Shop # why", "B=<b>", "C=\"if q\\$r\"", "C=\"x\ny\"", "D=", "E=Bob's", "  A = \"\\\\\"", "D=a&b", "E='a\\'b'",
	})
	value := rapid.StringOf(rapid.RuneFrom([]rune(" ab\"'\\#;=$`!~*?&|<>()[]{}\t\n\u00e4%")))
	rapid.Check(t, func(t *rapid.T) {
		text := strings.Join(rapid.SliceOfN(line, 0, 6).Draw(t, "lines"), "\n")
		w := Wish{Steps: steps(rapid.SampledFrom([]string{"A", "B", "C", "NEW"}).Draw(t, "key")), Value: value.Draw(t, "value"), Dialect: "compose"}
		want, err := dotenv.Parse(strings.NewReader(text))
		if err != nil {
			return
		}
		out, receipt := putLaws(t, env, []byte(text), w)
		if receipt == nil {
			if _, _, err := env.Put([]byte(text), w); err != nil {
				return // what compose could not read back
			}
			out = []byte(text)
		}
		want[w.Steps[0].Name] = w.Value.(string)
		got, err := dotenv.Parse(strings.NewReader(string(out)))
		if err != nil || !maps.Equal(got, want) {
			t.Fatalf("compose reads %q, %v; want %q, in\n%s", got, err, want, out)
		}
	})
}
