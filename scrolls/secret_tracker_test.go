package scrolls

import (
	"crypto/sha256"
	"fmt"
	"strconv"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

// encodingsOfX are expressions that escape or encode the text X, and lose nothing of it.
var encodingsOfX = []string{
	`base64encode(X)`, `base64encode("u:${X}")`, `"Basic-${base64encode("ab${X}c")}"`, `textencodebase64(X, "UTF-16LE")`,
	`join("\n", regexall(".{1,7}", base64encode(X)))`, `replace(replace(base64encode(X), "+", "-"), "/", "_")`,
	`urlencode(X)`, `jsonencode({ a = X })`, `yamlencode({ a = X })`, `indent(4, X)`, `format("%q", X)`,
	"replace(X, \"/[\\\"$`\\\\\\\\]/\", \"\\\\$0\")", `replace(X, "'", "'\\''")`, `replace(X, "$", "$$")`,
	`replace(replace(replace(X, "&", "&amp;"), "<", "&lt;"), "\"", "&quot;")`,
}

func TestLawASecretIsHiddenWhereTheScrollHasEncodedIt(t *testing.T) {
	odd := rapid.StringOfN(rapid.SampledFrom([]rune(`"'$\&<%+;=/ n`+"`\t")), 0, 4, -1)
	rapid.Check(t, func(r *rapid.T) {
		var lines []string
		for i := range rapid.IntRange(1, 3).Draw(r, "lines") {
			lines = append(lines, strings.TrimSpace(fmt.Sprintf("%sZq%d%sx7%sWw%s", odd.Draw(r, "a"), i, odd.Draw(r, "b"), odd.Draw(r, "c"), odd.Draw(r, "d"))))
		}
		secret, expr := strings.Join(lines, "\n"), "v"
		for _, encoding := range rapid.SliceOfN(rapid.SampledFrom(encodingsOfX), 1, 2).Draw(r, "encodings") {
			expr = strings.Replace(encoding, "X", expr, 1)
		}
		// Inside a loop, the loader sees no value between the secret and the finished text.
		s := storedSecrets(t, secret, `join("", [for v in [var.pw] : "first\nKEY=${`+expr+`}\n"])`)
		for _, printed := range append(lines, secret) {
			if got := s.RedactMessage("bad " + printed + " here"); got != "bad "+Hidden+" here" {
				r.Fatalf("%s: %q is shown as %q", expr, printed, got)
			}
		}
	})
}

func TestAGlyphCarriesNoSecretThatItsArgumentsDoNotReveal(t *testing.T) {
	const secret = `Zq7"x$hunter22`
	for _, content := range []string{
		`sha256(var.pw)`, `base64sha512("a${var.pw}")`, `md5(var.pw)`, `uuidv5("dns", var.pw)`, `length(var.pw)`, `substr(var.pw, 0, 5)`,
		`var.pw == "" ? "a" : "b"`, `true ? "public" : var.pw`, `replace(var.pw, "/[a-z]/", "*")`,
		`sensitive({ web = "for-web", db = var.pw })["web"]`, `jsondecode(sensitive(jsonencode({ web = "for-web", db_password = var.pw }))).web`,
	} {
		scroll, err := LoadText("name = \"s\"\nvariable \"pw\" { sensitive = true }\nfile \"/etc/p\" { content = "+content+" }\n",
			Options{Kinds: testKinds(), Vars: []string{"pw=" + secret}})
		if err != nil {
			t.Fatal(err)
		}
		if sent, _, err := scroll.Pack(); err != nil || strings.Contains(string(sent), "hunter") {
			t.Errorf("%s is sent as %s: %v", content, sent, err)
		}
	}
}

func TestTheValuesInsideASensitiveTextAreHidden(t *testing.T) {
	const common = "true: production on localhost or 127.0.0.1, 8080, info, 1"
	for _, text := range []string{
		"\uFEFFDEBUG=true\r\nENV=production\r\nHOST=localhost\r\nIP=127.0.0.1\r\nPORT=8080\r\nLOG=info\r\nUSE_KEY=true\r\nN=1\r\n" +
			"export DB_PASS='sun$hine' # old\r\nA=\"Zq\\\"7-x\"\r\nPIN=4711\r\nURL=db://u:s3same@h/x\r\n",
		"//npm.example.org:8443/:_authToken=sun$hine\n'a' => 'Zq\"7-x',\n\"pin\": 4711\n\"url\" = \"db://u:s3same@h/x\"\n'debug' => true,\n",
		`{"debug": true, "env": "production", "port": 8080, "db": {"pass": "sun$hine", "pin": 4711}, "a": ["Zq\"7-x"], "url": "db://u:s3same@h/x"}`,
	} {
		for _, content := range []string{"var.pw", `base64encode(var.pw)`, `"A=${replace(var.pw, "/[\"$\\\\]/", "\\$0")}\n"`} {
			var added Secrets
			added.AddText(text)
			for _, s := range []*Secrets{storedSecrets(t, text, content), &added} {
				for _, value := range []string{"sun$hine", `Zq"7-x`, "4711", "s3same"} {
					if got := s.RedactMessage("bad " + value + " here"); got != "bad "+Hidden+" here" {
						t.Errorf("%s of %q: %q", content, text, got)
					}
				}
				if got := s.Redact(s.RedactMessage(common, "file:/etc/p"), "file:/etc/p"); got != common {
					t.Errorf("%s of %q: the common words are shown as %q", content, text, got)
				}
			}
		}
	}
}

func TestThePublicValuesOfATextWithASecretStayReadable(t *testing.T) {
	const message = "no route to db1.example.org"
	s := storedSecrets(t, "hunter22", `"HOST=db1.example.org\nPW=${var.pw}\n"`)
	if got := s.RedactMessage(message); got != message {
		t.Errorf("the message is %q", got)
	}
	if got := storedSecrets(t, "HOST=db1.example.org\nPW=hunter22\n", "var.pw").Redact("+" + message); got != "+"+message {
		t.Errorf("another file's diff is %q", got)
	}
}

// With work that grows with the product of the secrets' and the output's sizes, this test would run for hours.
func TestHugeAndManySecretsAreHiddenInLongOutput(t *testing.T) {
	word := func(i int) string { return fmt.Sprintf("%x$", sha256.Sum256([]byte(strconv.Itoa(i)))) }
	var long, many strings.Builder
	for i := range 16_000 {
		long.WriteString(word(i))
	}
	for i := range 1000 {
		fmt.Fprintf(&many, "TOKEN_%d=secret%s\n", i, word(i))
	}
	for _, secret := range []string{long.String(), strings.Repeat("a$", 1<<19), many.String()} {
		s := storedSecrets(t, secret, `"KEY=${replace(var.pw, "$", "\\$")}\n\n"`)
		if got := strings.ReplaceAll(s.RedactMessage("bad "+secret+" here"), Hidden, ""); strings.Join(strings.Fields(got), " ") != "bad here" {
			t.Errorf("%d bytes of %.40q are shown", len(got), secret)
		}
		harmless := strings.Repeat("Loading... "+Hidden+"\n", 20_000)
		if s.RedactMessage(harmless, "file:/etc/p") != harmless {
			t.Errorf("%.40q changes harmless output", secret)
		}
		for range 20_000 {
			s.Redact("one line", "file:/etc/p")
		}
	}
}

func TestAPrivateKeyIsHiddenThoughNobodyMarkedIt(t *testing.T) {
	const begin, end, body = "-----BEGIN OPENSSH PRIVATE KEY-----", "-----END OPENSSH PRIVATE KEY-----", "b3BlbnNzaC1rZXktdjEAAAAABG5vbmU"
	var s Secrets
	for text, want := range map[string]string{
		begin + "\n" + body + "\nAA==\n" + end:    begin + "\nH\n" + end,
		begin + `\n` + body + `\nAA==\n` + end:    begin + `\nH` + end,
		begin + " " + body + " " + body + "…":     begin + " H…",
		"PrivateKey = " + body + "AAAAAAAAAAAA=":  "PrivateKey = H",
		"grep -q -e '" + begin + "' /etc/ssl/key": "grep -q -e '" + begin + "' /etc/ssl/key",
	} {
		if got := strings.ReplaceAll(s.Redact(text), Hidden, "H"); got != want {
			t.Errorf("%q is shown as %q", text, got)
		}
	}
}
