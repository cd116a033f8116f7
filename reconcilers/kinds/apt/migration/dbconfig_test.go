package migration

import (
	"os"
	"path"
	"slices"
	"testing"

	"golem/reconcilers/host"
	"golem/reconcilers/host/pathclass"
)

func TestAPackagesDumpsAreFoundUnderItsNamesAtDbconfig(t *testing.T) {
	question := func(name, owners string) string {
		return "Name: " + name + "/dbconfig-install\nTemplate: dbconfig-common/dbconfig-install\nValue: true\nOwners: " + owners + "\nFlags: seen\n\n"
	}
	dumps := map[string][]string{
		"roundcube-core:all": {pathclass.DumpsDir + "/roundcube_1.2026"},
		"redmine":            {pathclass.DumpsDir + "/redmine/instances/a_1.2026", pathclass.DumpsDir + "/redmine/instances/b_1.2026"},
		"unasked":            {pathclass.DumpsDir + "/unasked_1.2026"},
	}
	root := t.TempDir()
	write := func(file, text string) {
		if err := os.MkdirAll(root+path.Dir(file), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(root+file, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	write(debconfAnswers, question("redmine/instances/b", "redmine")+question("redmine/instances/a", "redmine")+question("roundcube", "preseeded, roundcube-core"))
	for _, files := range dumps {
		for _, file := range files {
			write(file, "rows")
		}
	}
	h, err := host.OpenHost(root)
	if err != nil {
		t.Fatal(err)
	}
	defer h.Close()
	for name, want := range dumps {
		if got := dumpsOf(h, Update{Name: name, From: "1", To: "2"}); !slices.Equal(got, want) {
			t.Errorf("%s has the dumps %q, want %q", name, got, want)
		}
	}
}
