package users

import (
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

func TestAFirstPasswordIsSetOnceAndThenBelongsToItsUser(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	m.Must("useradd", "old")
	found := m.Print()
	const first, own = "$6$salt$first", "$6$salt$own"
	const initial = `initial_password = "` + first + "\"\nmust_change_password = true\n"
	shadow := func(name string) string { return m.Must("getent", "shadow", name) }
	apply := func(ada, bob string) {
		t.Helper()
		m.Declare("user \"old\" {\n" + initial + "}\nuser \"ada\" {\n" + ada + "\n}\nuser \"bob\" {\n" + bob + "\n}\n")
		if said := m.Apply(); strings.Contains(said.Stdout+said.Stderr, "$salt$") {
			t.Errorf("a hash shows:\n%s%s", said.Stdout, said.Stderr)
		}
		harness.Says(t, m.Plan(), "No changes")
	}
	old := shadow("old")
	apply(initial, `password = "`+first+`"`)
	harness.Says(t, shadow("ada"), "ada:"+first+":0:")
	harness.Says(t, shadow("old"), old)

	m.Must("usermod", "--password", own, "ada")
	chosen := shadow("ada")
	harness.Says(t, m.Plan(), "No changes")
	apply(initial+"locked = true", initial)
	harness.Says(t, shadow("ada"), "ada:!"+own+":")
	harness.Says(t, shadow("bob"), "bob:"+first+":")
	apply("", initial)
	harness.Says(t, shadow("ada"), chosen)

	apply(initial, initial)
	m.Destroy()
	m.Same("after destroy", found)
	m.Golem(0, "rollback", "--auto-approve", machine.Site)
	harness.Says(t, shadow("ada"), chosen)

	for arguments, message := range map[string]string{
		`initial_password = "hunter2"`:      "Password is not a hash",
		initial + `password = "$6$hunter2"`: "Two passwords",
	} {
		m.Declare("user \"eve\" {\n" + arguments + "\n}\n")
		if said := m.ApplyFails(1); !strings.Contains(said, message) || strings.Contains(said, "hunter2") {
			t.Errorf("want %q without the password:\n%s", message, said)
		}
	}
	m.Declare(`user "eve" { must_change_password = true }`)
	harness.Says(t, m.Plan(), "Add initial_password")
}

func TestAPlanWarnsOfANewFileInAHomeThatItsUserCannotWrite(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	m.Must("useradd", "-m", "ada")
	line := func(file string) string { return "line \"x\" {\npath = \"" + file + "\"\nline = \"x\"\n}\n" }
	file := func(path, more string) string { return "file \"" + path + "\" {\ncontent = \"x\"\n" + more + "\n}\n" }
	const mend = `file "/home/ada/.bash_aliases" { owner = "ada" }`
	for scroll, advice := range map[string]string{
		line("/home/ada/.bash_aliases"):                         mend,
		file("/home/ada/.ssh/config", `mode = "0600"`):          `Write owner = "ada"`,
		"user \"bob\" {}\n" + file("/home/bob/.vimrc", ""):      `Write owner = "bob"`,
		line("/home/ada/.bash_aliases") + mend:                  "",
		line("/home/ada/.bashrc"):                               "",
		"user \"bob\" {}\n" + line("/home/bob/.bashrc"):         "",
		file("/home/ada/x", `owner = "root"`):                   "",
		file("/home/ada/x", "group = \"ada\"\nmode = \"0664\""): "",
		file("/var/www/index.html", "") + file("/root/x", ""):   "",
	} {
		m.Declare(scroll)
		plan := strings.Join(strings.Fields(m.Plan()), " ")
		if warns := strings.Contains(plan, "cannot write it"); warns != (advice != "") || !strings.Contains(plan, advice) {
			t.Errorf("%s\nwant the advice %q:\n%s", scroll, advice, plan)
		}
	}
	m.Declare(line("/home/ada/.bash_aliases") + mend)
	m.Apply()
	m.Must("runuser", "-u", "ada", "--", "test", "-w", "/home/ada/.bash_aliases")
}
