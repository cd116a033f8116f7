package scrolls

import (
	"fmt"
	"testing"
)

func onDebian(o *Options) {
	o.Facts = map[string]any{"arch": "amd64", "cpus": 4, "booted": true, "os": map[string]any{"id": "debian", "version_id": "12", "codename": "bookworm"}}
}

func withCondition(condition string) map[string]string {
	return map[string]string{"main.hcl": fmt.Sprintf(`locals { is = %s }
variable "port" { default = 80 }
variable "mode" {
  type    = any
  default = "auto"
}
variable "names" {
  type    = list(string)
  default = []
}
variable "pin" {
  default   = "hunter2"
  sensitive = true
}`, condition)}
}

func TestAComparisonThatCannotHoldGetsAWarningWithWhatToWrite(t *testing.T) {
	for condition, want := range map[string]string{
		`host.os.version_id == 12`:                               `Write host.os.version_id == "12".`,
		`24.10 != (host.os.version_id)`:                          `Write host.os.version_id != "24.10".`,
		`contains([11, 12], host.os.version_id)`:                 `Write contains(["11", "12"], host.os.version_id).`,
		`contains(["11", 12], host.os.version_id)`:               `Write contains(["11", "12"], host.os.version_id).`,
		`host.os.id == "ubuntu" && host.os.version_id == 22`:     `Write host.os.version_id == "22".`,
		`host.cpus == "4"`:                                       `Write host.cpus == 4.`,
		`host.booted == "yes"`:                                   `compare it with a bool`,
		`var.port == "80"`:                                       `Write var.port == 80.`,
		`var.port == host.os.version_id`:                         `tonumber(host.os.version_id)`,
		`[for p in [80, 443] : p if p == "80"]`:                  `Write p == 80.`,
		`"%{if host.os.version_id == 12}a%{endif}"`:              `Write host.os.version_id == "12".`,
		`host.os.id == "Debian"`:                                 `Write host.os.id == "debian".`,
		`host.os.codename != "Bookworm"`:                         `Write host.os.codename != "bookworm".`,
		`host.arch == "x86_64" ? "amd64" : "arm64"`:              `Write host.arch == "amd64".`,
		`contains(["x86_64", "aarch64"], host.arch)`:             `Write contains(["amd64", "arm64"], host.arch).`,
		`contains(toset(["Debian", "Ubuntu"]), host.os.id)`:      `Write "debian" instead.`,
		`host.os.version_id == "12.5"`:                           `Write host.os.version_id == "12".`,
		`var.names == []`:                                        `Write length(var.names) == 0.`,
		`{} != tomap({ a = var.port })`:                          `Write length(…) != 0.`,
		`toset(var.names) == ["a"]`:                              `Write toset(…) around the literal.`,
		`var.pin == 1234`:                                        `Write tonumber(var.pin) in place of var.pin, or compare it with a string.`,
		`host.os.version_id == "11" || host.os.version_id == 12`: `Write host.os.version_id == "12".`,
	} {
		wantMessage(t, withCondition(condition), "Warning: Comparison cannot hold…main.hcl line 1…"+want, onDebian)
	}
}

func TestAComparisonThatCanHoldGetsNoWarning(t *testing.T) {
	for _, condition := range []string{
		`host.os.version_id == "11"`, `host.os.version_id >= 12`, `host.os.id == "ubuntu"`, `host.arch != "arm64"`, `var.port == null`,
		`contains([], host.arch)`, `contains(["x86_64", "amd64"], host.arch)`, `host.arch == "x86_64" || host.arch == "amd64"`,
		`var.port == 80 || var.port == "80"`, `var.port == tostring(var.port)`, `var.mode == false`, `contains([80, "auto"], var.port)`,
		`[for v in ["a", true] : v == true]`, `[for v in [var.mode] : v == true]`, `tonumber(host.os.version_id) == 12`,
		`[var.port] == []`, `var.names == tolist(["a"])`, `var.names == null`, `var.mode == []`, `[for v in [var.names, []] : v == []]`,
	} {
		wantMessage(t, withCondition(condition), "", onDebian)
	}
}

func TestAVariableThatIsTextOnlyForLackOfATypeIsToldToGetOne(t *testing.T) {
	const text = "variable \"tls\" { default = true }\ndirectory \"/x\" { when = var.tls == true }"
	wantMessage(t, map[string]string{"main.hcl": text}, "")
	wantMessage(t, map[string]string{"main.hcl": text}, `Warning…line 2…Write type = bool in variable "tls".`, vars("tls=true"))
	if s := must(t, "name = \"n\"\n"+text, vars("tls=true")); len(s.Glyphs()) != 0 {
		t.Error("the value has changed its type")
	}
}

func TestAComparisonIsJudgedWithoutTheHost(t *testing.T) {
	offline := func(o *Options) { o.Offline = true }
	wantMessage(t, withCondition(`host.os.version_id == 12`), `Warning…== "12"`, onDebian, offline)
	wantMessage(t, withCondition(`host.arch == "x86_64"`), `Warning…== "amd64"`, onDebian, offline)
}

func TestAComparisonInATemplateOrModuleGetsAWarningIfOnlyTheTypeDiffers(t *testing.T) {
	for value, want := range map[string]string{`"12"`: `Warning…== "12"`, `"auto"`: "", `12`: ""} {
		wantMessage(t, map[string]string{"main.hcl": `locals { a = templatefile("t", { v = ` + value + ` }) }`, "t": "%{ if v == 12 }a%{ endif }"}, want)
		wantMessage(t, map[string]string{
			"main.hcl":   "scroll \"m\" {\nsource = \"./m\"\nv = " + value + "\n}",
			"m/main.hcl": "variable \"v\" {}\nlocals { a = var.v == 12 }",
		}, want)
	}
}

func TestTheBlocksThatWhenLeavesOutAreCounted(t *testing.T) {
	s, err := loadDir(write(t, map[string]string{
		"main.hcl": `name = "n"
scroll "off" { when = false }
scroll "m" { source = "./m" }
scroll "on" {
  directory "some" {
    for_each = toset(["a", "b", "c"])
    when     = each.key == "a"
    path     = "/${each.key}"
  }
}`,
		"m/main.hcl": `directory "/m" { when = false }`,
	}))
	if err != nil || s.Disabled != 3 || s.DisabledInModules != 1 {
		t.Fatalf("%v: %+v", err, s)
	}
}

func TestASensitiveVariableThatIsEmptyIsRefused(t *testing.T) {
	environment := func(entry string) func(*Options) { return func(o *Options) { o.Environ = []string{entry} } }
	required := map[string]string{"main.hcl": `variable "t" { sensitive = true }`}
	wantMessage(t, required, `Error…"t", from GOLEM_VAR_t, is empty`, environment("GOLEM_VAR_t="))
	wantMessage(t, required, "", environment("GOLEM_VAR_t=hunter2"))
	wantMessage(t, map[string]string{"main.hcl": "variable \"t\" {\nsensitive = true\ndefault = \"\"\n}"}, "", environment("GOLEM_VAR_t="))
	wantMessage(t, map[string]string{"main.hcl": `variable "t" {}`}, "", environment("GOLEM_VAR_t="))
}

func TestCountGetsTheLineToWriteAndHidesNoErrorInItsValue(t *testing.T) {
	for text, want := range map[string]string{
		`directory "/x" { count = host.os.version == "12" ? 1 : 0 }`: `Error…when = host.os.version == "12"…Error…Write host.os.version_id.`,
		`directory "/x" { count = (host.booted ? 0 : 1) }`:           `Error…when = !(host.booted)`,
		`directory "/x" { count = length(["a"]) }`:                   `Error…for_each = toset(["a"])`,
		`directory "/x" { whem = host.os.version == "12" }`:          `Error…Did you mean "when"…Error…Write host.os.version_id.`,
		`scroll "x" { count = host.os.version == "12" ? 1 : 0 }`:     `Error…when = host.os.version == "12"…Error…Write host.os.version_id.`,
	} {
		wantMessage(t, map[string]string{"main.hcl": text}, want, onDebian)
	}
}
