package help

import (
	"strings"
	"testing"

	"golem/internal/othertools"
	"golem/reconcilers"
	"golem/scrolls"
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
