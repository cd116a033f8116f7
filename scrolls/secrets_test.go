package scrolls

import (
	"encoding/base64"
	"encoding/json"
	"net/url"
	"strconv"
	"strings"
	"testing"
)

// storedSecrets returns what a run without the scroll knows of a file whose content is made from a sensitive variable.
func storedSecrets(t *testing.T, value, content string) *Secrets {
	t.Helper()
	scroll, err := LoadText("name = \"s\"\nvariable \"pw\" { sensitive = true }\nfile \"/etc/p\" { content = "+content+" }\n",
		Options{Kinds: testKinds(), Vars: []string{"pw=" + value}})
	if err != nil {
		t.Fatal(err)
	}
	data, err := scroll.Glyphs()[0].MarshalStored()
	if err != nil {
		t.Fatal(err)
	}
	g, err := UnmarshalStored(data)
	if err != nil {
		t.Fatal(err)
	}
	s := &Secrets{}
	s.Add(g)
	return s
}

func TestASecretIsHiddenInEveryEncoding(t *testing.T) {
	const pw = `tr0ub/4d"or&hörse'%41+Staple`
	s := storedSecrets(t, pw, `"[db]\npassword=${var.pw};\n"`)
	asJSON, err := json.Marshal(pw)
	if err != nil {
		t.Fatal(err)
	}
	for _, form := range []string{
		pw, strconv.Quote(pw), string(asJSON), url.QueryEscape(pw), strings.ToLower(url.PathEscape(pw)), strings.ToUpper(pw),
		strings.ReplaceAll(pw, "'", `'"'"'`), pw[:4] + "\n   " + pw[4:], pw[:5] + "…", "… " + pw[len(pw)-4:], pw[2:14],
		base64.StdEncoding.EncodeToString([]byte(pw)),
	} {
		got := s.RedactMessage("said " + form + " here")
		if rest := strings.NewReplacer(Hidden, "", `"`, "", "…", "", " ", "").Replace(got); rest != "saidhere" || s.RedactMessage(got) != got {
			t.Errorf("%q is shown as %q", form, got)
		}
	}
}

// curl -v prints the base64 of "user:password".
func TestASecretIsHiddenInTheBase64OfALongerText(t *testing.T) {
	const pw = "hunter???~~~22-Staple"
	s := storedSecrets(t, pw, "var.pw")
	for _, user := range []string{"al:", "bob:", "anna:"} {
		plain := []byte(user + pw + "\n")
		standard := base64.StdEncoding.EncodeToString(plain)
		for _, form := range []string{standard, base64.URLEncoding.EncodeToString(plain), standard[:16] + "\n" + standard[16:]} {
			shown := strings.ReplaceAll(s.RedactMessage(form), Hidden, "")
			if hidden := len(form) - len(shown); hidden < len(pw)*4/3-1 {
				t.Errorf("%q is shown as %q", form, shown)
			}
		}
	}
}

func TestASecretIsHiddenInHTMLAndInNestedQuotes(t *testing.T) {
	s := storedSecrets(t, `Zq7"hu<nt'er\n2ö2`, "var.pw")
	for printer, form := range map[string]string{
		"Python's html.escape": `Zq7&quot;hu&lt;nt&#x27;er\n2ö2`,
		"PHP's htmlentities":   `Zq7&quot;hu&lt;nt&#039;er\n2&ouml;2`,
		"JSON":                 `Zq7\"hu\u003cnt'er\\n2\u00f62`,
		"JSON inside JSON":     `Zq7\\\"hu\\u003cnt'er\\\\n2\\u00f62`,
	} {
		if got := s.RedactMessage("a & b; " + form + " &"); got != "a & b; "+Hidden+" &" {
			t.Errorf("%s: %q", printer, got)
		}
	}
}

func TestAValueThatIsComputedFromASecretIsHidden(t *testing.T) {
	for _, content := range []string{`"a ${jsondecode(var.pw).db} b"`, `format("a %s b", sensitive("hunter22"))`} {
		if got := storedSecrets(t, `{"db":"hunter22"}`, content).Redact("is hunter22"); got != "is "+Hidden {
			t.Errorf("%s: %q", content, got)
		}
	}
}

func TestAPublicValueBesideASecretStaysPublic(t *testing.T) {
	for _, content := range []string{
		`jsonencode(merge({ a = "127.0.0.1:${8000 + 2}" }, { for k, v in { b = var.pw } : k => v if v != "" }))`,
		`"${var.pw == "" ? "nowhere" : "127.0.0.1:8002"} with ${var.pw}"`,
	} {
		if got := storedSecrets(t, "hunter22", content).Redact("at 127.0.0.1:8002; hunter22 here"); got != "at 127.0.0.1:8002; "+Hidden+" here" {
			t.Errorf("%s: %q", content, got)
		}
	}
}

func TestADeclaredSecretStaysSecretBesideAnEqualPublicValue(t *testing.T) {
	for _, c := range []struct{ pw, content string }{
		{"hunter22", `"${"hunter22"} ${var.pw}"`},
		{"another", `"${[for p in ["hunter22"] : sensitive(p)][0]}"`},
	} {
		if got := storedSecrets(t, c.pw, c.content).Redact("is hunter22"); got != "is "+Hidden {
			t.Errorf("%s: %q", c.content, got)
		}
	}
}

func TestRedactionLeavesOtherTextsWhole(t *testing.T) {
	s := storedSecrets(t, "file", `"[Service]\nword=${var.pw}\n"`)
	if got := s.Redact("+[Service] in a file"); got != "+[Service] in a file" {
		t.Errorf("another glyph's diff is %q", got)
	}
	if got := s.RedactMessage("file:/etc/p: profile has file", "file:/etc/p"); got != "file:/etc/p: profile has "+Hidden {
		t.Errorf("its own error is %q", got)
	}
}

func TestAPasswordInAURLIsMasked(t *testing.T) {
	var s Secrets
	for _, password := range []string{"pw", "1234", "p@ss:w#rd", "a%2Fb", "ab/cd+e="} {
		if got := s.Redact("get 'https://a@b.c:" + password + "@host/x@y' now"); got != "get 'https://a@b.c:xxxxx@host/x@y' now" {
			t.Errorf("%s: %s", password, got)
		}
	}
	if got := s.Redact("curl http://bob:hunt…"); got != "curl http://bob:xxxxx…" {
		t.Error(got)
	}
	for _, text := range []string{"http://host:80/a@b", "http://host:80?to=a@b", "ssh://git@host:22/x", "http://[::1]:80/@", "docker://os:3@sha256:ab", "db://u:${PW}@h"} {
		if got := s.Redact(text); got != text {
			t.Errorf("%s is shown as %s", text, got)
		}
	}
}

func TestACommonWordBeforeAnEllipsisIsNoClippedSecret(t *testing.T) {
	const starting = "Starting apache2.service - The Apache HTTP Server..."
	beside := storedSecrets(t, "hunter22", `"ServerName a.test\nSetEnv PW ${var.pw}\n"`)
	whole := storedSecrets(t, "ServerName a.test", "var.pw")
	for _, c := range []struct {
		secrets    *Secrets
		text, want string
	}{
		{beside, starting, starting},
		{whole, starting, starting},
		{beside, "Waiting for the Server...", "Waiting for the Server..."},
		{beside, "Starting with hunter...", "Starting with " + Hidden + "..."},
	} {
		if got := c.secrets.RedactMessage(c.text); got != c.want {
			t.Errorf("%q, want %q", got, c.want)
		}
	}
}
