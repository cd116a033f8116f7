package help

import (
	"errors"
	"os"
	"strings"
	"testing"

	"golem/reconcilers"
	"golem/reconcilers/system/facts"
	"golem/scrolls"
	"golem/scrolls/othertools"
)

func TestEachNameOfAnotherToolLeadsToGolemsKindOrRecipe(t *testing.T) {
	for _, e := range othertools.All {
		details, err := explainOwnName(e.Topic)
		if err != nil || details == "" {
			t.Errorf("golem explain %s says nothing: %v", e.Topic, err)
		}
		for name := range strings.FieldsSeq(e.Names) {
			_, err := scrolls.LoadText("name = \"a\"\n"+name+" \"x\" {}\n", scrolls.Options{Kinds: reconcilers.Kinds()})
			if err == nil || !strings.Contains(err.Error(), e.Hint) {
				t.Errorf("a block %s gets: %v", name, err)
			}
			if text, err := Explain("ansible.builtin." + name); err != nil || !strings.Contains(text, e.Hint) || !strings.Contains(text, details) {
				t.Errorf("golem explain ansible.builtin.%s says %v:\n%s", name, err, text)
			}
		}
	}
}

func TestAnArgumentOfAnotherToolLeadsToGolemsArgument(t *testing.T) {
	for block, want := range map[string]string{
		`line "a" { regexp = "^a" }`:           `golem calls it "match"`,
		`apt "a" { state = "absent" }`:         `golem calls it "ensure"`,
		`link "/a" { src = "/b" }`:             `golem calls it "target"`,
		`git "/a" { url = "/b" }`:              `golem calls it "source"`,
		`command "a" { command = "true" }`:     `golem calls it "run"`,
		`directory "/a" { source = "public" }`: "An archive copies a whole directory",
		`apt "a" { state = "latest" }`:         "Write:\n  version = \"latest\"",
		`apt "a" { packages = ["a", "b"] }`:    "Write:\n  name = [\"a\", \"b\"]",
		`apt "curl git" {}`:                    "Write:\n  name = [\"curl\", \"git\"]",
		`entry "/a.ini" { state = "absent" }`:  "Write:\n  absent = true",
		`file "/a" { checksum = "sha256:ab" }`: "Write:\n  sha256 = \"ab\"",
		`command "a" { run_on = "/etc/a" }`:    "Write:\n  triggered_by = [\"/etc/a\"]",
		`process "a" { run = ["/bin/a"] }`:     "Write:\n  command = [\"/bin/a\"]",
		`user "a" { create_home = true }`:      "Remove it: golem creates the home",
		`service "a" { daemon_reload = true }`: "Remove it: golem runs systemctl daemon-reload",
		`command "a" { run = ["echo a >/a"] }`: "is a shell line, and no shell reads a list",
		`cron "a" {}`:                          `schedule = "*-*-* 02:30"`,
		`json "/a.json" {}`:                    `key   = ["log", "level"]`,
		`timezone "UTC" {}`:                    `file "/etc/timezone"`,
		`group "a" { regexp = "^a" }`:          "The arguments are",
	} {
		if _, err := scrolls.LoadText("name = \"a\"\n"+block+"\n", scrolls.Options{Kinds: reconcilers.Kinds()}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s gets: %v", block, err)
		}
	}
}

func TestExplainKnowsTheMostUsedNamesOfAnsibleAndPuppet(t *testing.T) {
	const names = `copy template file lineinfile blockinfile replace ini_file package apt yum apt_repository apt_key pip service systemd shell command
		script user group authorized_key get_url unarchive git cron sysctl mount hostname timezone ufw stat set_fact debug uri wait_for include_tasks
		mysql_db mysql_user postgresql_db docker_container exec file_line ini_setting augeas concat ssh_authorized_key vcsrepo host notify tidy
		symlink ini mysql_database ansible.builtin.file`
	for name := range strings.FieldsSeq(names) {
		if text, err := Explain(name); err != nil || text == "" {
			t.Errorf("golem explain %s says nothing: %v", name, err)
		}
	}
}

func TestTheBlockInAHintIsValidOnceItsGapsAreFilled(t *testing.T) {
	fill := strings.NewReplacer(`sha256 = "…"`, `sha256 = "`+strings.Repeat("a", 64)+`"`, "var.password", `"long-enough"`, `"…"`, "host.hostname")
	for _, e := range othertools.All {
		dir := t.TempDir()
		for name, text := range map[string]string{"main.hcl": "name = \"a\"\n" + fill.Replace(e.Example()), "wiki/compose.yaml": "services: {}\n"} {
			if err := errors.Join(os.MkdirAll(dir+"/wiki", 0o755), os.WriteFile(dir+"/"+name, []byte(text), 0o644)); err != nil {
				t.Fatal(err)
			}
		}
		if _, err := scrolls.Load(dir, scrolls.Options{Kinds: reconcilers.Kinds(), Facts: facts.Blank(), Offline: true}); err != nil {
			t.Errorf("%s\n%v", e.Example(), err)
		}
	}
}

// A kind's Check also runs on a block with errors, and must cope with any argument that is missing.
func TestABlockOfEachKindWithAWrongArgumentGetsItsErrors(t *testing.T) {
	for _, kind := range reconcilers.Kinds() {
		for _, wrong := range kind.Attrs {
			text := "name = \"a\"\n" + kind.Name + " \"/a\" {\n" + wrong.Name + " = nothing.here\n"
			for _, other := range kind.Attrs {
				if value := map[bool]string{true: `["a"]`, false: `"a"`}[other.Type.IsListType()]; other.Required && other.Name != wrong.Name {
					text += other.Name + " = " + value + "\n"
				}
			}
			if _, err := scrolls.LoadText(text+"}\n", scrolls.Options{Kinds: reconcilers.Kinds()}); !errors.As(err, new(*scrolls.Diagnostics)) {
				t.Errorf("%s}\ngets %v", text, err)
			}
		}
	}
}
