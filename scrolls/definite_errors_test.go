package scrolls

import (
	"strings"
	"testing"
)

// mistakeIn returns the mistakes of a file's content; "" for none.
func mistakeIn(t *testing.T, names, expr string, options ...func(*Options)) string {
	t.Helper()
	_, err := loadDir(write(t, map[string]string{
		"main.hcl": names + "\nfile \"/f\" { content = " + expr + " }",
		"good":     "${pw} ${sum([pw, 1])}", "broken": "${pw", "misspelt": "%{if pw == \"\"}${uper(pw)}%{endif}",
		"number": "${tonumber(pw)}", "includes": "${pw}${file(\"gone\")}", "ofhost": "${file(\"/only/there\")}",
	}), options...)
	if err == nil {
		return ""
	}
	var said []string
	for _, d := range err.(*Diagnostics).All { //nolint:errorlint // Load returns them as they are
		said = append(said, d.Error())
	}
	return strings.Join(said, "\n")
}

func TestValidateFindsAnErrorBesideAnUnknownValue(t *testing.T) {
	const names = "data \"say\" \"x\" { it = \"a\" }\nvariable \"sealed\" { sensitive = true }"
	offline := func(o *Options) { o.Offline = true }
	for text, want := range map[string]string{
		`templatefile("missing", { pw = PW })`:           `cannot read "missing"`,
		`templatefile("missing", jsondecode(PW))`:        `cannot read "missing"`,
		`templatefile("broken", { pw = PW })`:            "broken:1",
		`templatefile("misspelt", { pw = PW })`:          "uper",
		`templatefile("good", { wp = PW })`:              `"pw"`,
		`urlencod(PW)`:                                   "urlencod",
		`replace(PW, "a")`:                               "Not enough",
		`"${PW}${file("missing")}"`:                      `cannot read "missing"`,
		`PW == "" ? "" : file("${path.module}/missing")`: "cannot read",
		`join("", [for l in split(",", PW) : uper(l)])`:  "uper",
		`uper(file("/only/there"))`:                      "uper",
		`templatefile("good", { pw = PW })`:              "",
		`templatefile("good", jsondecode(PW))`:           "",
		`templatefile("ofhost", { pw = PW })`:            "",
		`"${PW}${file("/only/there")}"`:                  "",
		`"${PW}${try(file("missing"), "")}"`:             "",
		`fileexists("missing") ? file("missing") : PW`:   "",
		`file("keys/${PW}")`:                             "",
	} {
		for _, unknown := range []string{"data.say.x.text", "var.sealed"} {
			expr := strings.ReplaceAll(text, "PW", unknown)
			got := mistakeIn(t, names, expr, withoutHost, offline, func(o *Options) { o.Validating = true })
			if !strings.Contains(got, want) || (want == "" && got != "") {
				t.Errorf("%s: %q, want %q", expr, got, want)
			}
			if got := mistakeIn(t, names, expr, withoutHost, offline); got != "" && strings.Contains(text, "PW") {
				t.Errorf("%s stops a destroy: %s", expr, got)
			}
		}
	}
}

func TestAMissingFileBesideASecretIsNamed(t *testing.T) {
	for expr, want := range map[string]string{
		`"${var.pw}%{for n, p in local.peers}${file("keys/${n}.wg")}%{endfor}"`: "keys/a.wg",
		`templatefile("includes", { pw = var.pw })`:                             `includes:1,14-18: Invalid function argument; Invalid value for "path" parameter: cannot read "gone"`,
		`templatefile("number", { pw = var.pw })`:                               "not shown",
		`templatefile("number", sensitive({ pw = "hunter2" }))`:                 "not shown",
		`file(var.pw)`: "not shown",
		`"%{for n in split("\n", var.pw)}${file(n)}%{endfor}"`:                            "not shown",
		`"%{for n in split("\n", var.pw)}${templatefile("number", { pw = n })}%{endfor}"`: "not shown",
	} {
		if got := mistakeIn(t, maskedNames, expr); !strings.Contains(got, want) || strings.Contains(got, "hunter2") {
			t.Errorf("%s: %q, want %q", expr, got, want)
		}
	}
}
