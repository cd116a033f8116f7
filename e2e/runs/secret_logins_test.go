package runs

import (
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// TestLoginsAndPasswords has one host for rules of secrets that apt, debconf and services get.
func TestLoginsAndPasswords(t *testing.T) {
	t.Parallel()
	machine.Boot(t).Rules(
		machine.Rule{Name: "AnArchivesLoginLiesInAClosedFile", Test: testAnArchivesLoginLiesInAClosedFile},
		machine.Rule{Name: "AWipedPasswordIsNotWrittenAgain", Test: testAWipedPasswordIsNotWrittenAgain},
		machine.Rule{Name: "AnAnswerOfTypePasswordIsAlwaysSecret", Test: testAnAnswerOfTypePasswordIsAlwaysSecret},
		machine.Rule{Name: "RunsWithoutAScrollHideAPartOfAText", Test: testRunsWithoutAScrollHideAPartOfAText},
		machine.Rule{Name: "WhyDataCouldNotBeReadShowsNoSecret", Test: testWhyDataCouldNotBeReadShowsNoSecret},
		machine.Rule{Name: "AFailedDownloadShowsNoSecret", Test: testAFailedDownloadShowsNoSecret},
	)
}

func testAnArchivesLoginLiesInAClosedFile(t *testing.T, m *machine.Machine) {
	key, _ := m.SignedRepo("/srv/repo/paid", machine.Package{Name: "paid"})
	m.Write(machine.Site+"/paid.asc", key)
	server := m.LoopbackServer(func(w http.ResponseWriter, r *http.Request) {
		if user, password, _ := r.BasicAuth(); user != "bob" || !strings.HasPrefix(password, harness.TheSecret) {
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		http.FileServer(http.Dir(m.Inside("/srv/repo"))).ServeHTTP(w, r)
	})
	server.Start()
	found, lists := m.Print(), m.Must("ls", "/var/lib/apt/lists")
	for _, c := range []struct{ password, file string }{
		{harness.TheSecret, "auth.conf.d/golem-paid.conf"},
		{harness.TheSecret + " blank", "sources.list.d/paid.sources"},
		{harness.TheSecret + "@2", "auth.conf.d/golem-paid.conf"},
	} {
		m.Declare(fmt.Sprintf("repository \"paid\" {\n url = \"http://bob:${sensitive(%q)}@%s/paid\"\n suites = [\"./\"]\n key = file(\"paid.asc\")\n}\napt \"paid\" {}\n",
			url.User(c.password), server.Listener.Addr()))
		said := m.Apply().Stdout
		harness.Hides(t, harness.TheSecret, said)
		if has := m.Sh("grep -rl s3cret /etc /var/lib/apt /var/log/apt | xargs stat -c '%a %n'"); strings.TrimSpace(has) != "600 /etc/apt/"+c.file || strings.Contains(said, "Warnings") {
			t.Errorf("the password is in %s after\n%s", has, said)
		}
	}
	m.Has("paid=1.0")
	server.Close()
	harness.Says(t, m.Plan(), "No changes.") // the login is no part of the lists' names, so the plan needs no server
	m.Destroy()
	m.Same("after destroy", found)
	if now := m.Must("ls", "/var/lib/apt/lists"); now != lists {
		t.Errorf("apt's lists are\n%s\nand were\n%s", now, lists)
	}
}

func debconfBlock(question, typ, value string) string {
	return fmt.Sprintf("debconf %q {\n type = %q\n value = %q\n}\n", question, typ, value)
}

func testAWipedPasswordIsNotWrittenAgain(t *testing.T, m *machine.Machine) {
	m.Repo(machine.Package{
		Name: "wipes", Templates: "Template: wipes/password\nType: password\nDescription: Password\n",
		Postinst: ". /usr/share/debconf/confmodule\ndb_get wipes/password\necho \"$RET\" >/dev/shm/used\ndb_set wipes/password ''\n",
	})
	declare := func(password string) {
		m.Declare(debconfBlock("wipes/password", "password", password) + "apt \"wipes\" {}\n")
	}
	declare(harness.TheSecret)
	m.Apply()
	harness.Says(t, m.Read("/dev/shm/used"), harness.TheSecret)
	harness.Says(t, m.Apply().Stdout, "No changes.")
	harness.Hides(t, harness.TheSecret, m.Sh("cat /var/cache/debconf/passwords.dat*"))
	declare(harness.TheSecret + "2")
	m.Apply()
	harness.Says(t, m.Read("/var/cache/debconf/passwords.dat"), harness.TheSecret+"2")
	m.Destroy()
	harness.Hides(t, harness.TheSecret, m.Sh("cat /var/cache/debconf/passwords.dat*"))
}

func testAnAnswerOfTypePasswordIsAlwaysSecret(t *testing.T, m *machine.Machine) {
	m.Sh("echo 'app app/found string old' | debconf-set-selections")
	const database = "cd /var/cache/debconf; head -n 100000 config.dat passwords.dat templates.dat"
	found := m.Sh(database)
	for _, question := range []string{"app/new", "app/found"} {
		m.Declare(debconfBlock(question, "string", "plain"))
		m.Apply()
		m.Declare(debconfBlock(question, "password", harness.TheSecret))
		harness.Hides(t, harness.TheSecret, m.Plan()+m.Apply("--json").Stdout+m.Golem(0, "state", "export").Stdout+m.Read("/var/cache/debconf/config.dat"))
		harness.Says(t, m.Sh("echo get "+question+" | debconf-communicate"), harness.TheSecret)
		m.Destroy()
		if m.Sh(database) != found {
			t.Errorf("%s: debconf's database is not what it was", question)
		}
	}
}

// A command that is not sensitive itself prints the password that it reads in a sensitive file.
func testRunsWithoutAScrollHideAPartOfAText(t *testing.T, m *machine.Machine) {
	m.Write("/etc/golem/golem.hcl", "policy {\n retry { max_attempts = 1 }\n}\non_failure = [\"tee\", \"/dev/shm/heard\"]\n")
	const file = `file "/etc/login" { content = "password=${sensitive("` + harness.TheSecret + `")}\n" }` + "\n"
	const command = `command "login" {
  run  = ["true"]
  undo = ["sh", "-c", "test -e /dev/shm/mended || { echo denied $(cut -d= -f2 /etc/login) >&2; exit 1; }"]
}
`
	golem := func(code int, args ...string) {
		t.Helper()
		a := m.Golem(code, args...)
		harness.Says(t, a.Stdout+a.Stderr, "denied (sensitive value)")
		harness.Hides(t, harness.TheSecret, a.Stdout+a.Stderr+m.Read("/dev/shm/heard"))
	}
	m.Declare(file)
	m.Apply()
	m.Declare(file + command)
	m.Apply()
	golem(3, "rollback", "--auto-approve", "--name", "web")
	golem(3, "destroy", "--auto-approve", "--json", "--name", "web")
	golem(0, "show")
	golem(0, "history", "--json")
	m.Declare(file + command + strings.Replace(command, `"login"`, `"second"`, 1) + `check "command" { run = ["false"] }`)
	m.Plan("--out", "/dev/shm/saved")
	golem(3, "apply", "/dev/shm/saved")
	golem(3, "recover")
	m.Sh("touch /dev/shm/mended; rm -r /etc/golem")
	m.Destroy()
}

// goneWithToken returns the expression of a URL with a login and a sensitive token. Its server answers 404.
func goneWithToken(m *machine.Machine, scheme string) string {
	server := m.LoopbackServer(http.NotFound)
	server.Start()
	return fmt.Sprintf(`"%s://bob:pw@%s/gone?token=${sensitive(%q)}"`, scheme, server.Listener.Addr(), harness.TheSecret)
}

func testWhyDataCouldNotBeReadShowsNoSecret(t *testing.T, m *machine.Machine) {
	m.Write("/dev/shm/token", harness.TheSecret)
	for _, c := range []struct{ kind, arguments, why string }{
		{"http", "url = " + goneWithToken(m, "http") + fmt.Sprintf("\nsha256 = %q", strings.Repeat("0", 64)), "404"},
		{"command", "run = [\"sh\", \"-c\", \"cat /dev/shm/token >&2; exit 7\"]\nsensitive = true", "7"},
	} {
		declare := func(more string) {
			m.Declare(fmt.Sprintf("data %q \"x\" {\n%s\n%s}\nfile \"/etc/x\" { content = jsonencode(data.%[1]s.x) }\n", c.kind, c.arguments, more))
		}
		declare("")
		a := m.Golem(1, "plan", machine.Site)
		harness.Says(t, a.Stdout+a.Stderr, c.why)
		harness.Hides(t, harness.TheSecret, a.Stdout+a.Stderr)
		declare("default = \"none\"\n")
		harness.Hides(t, harness.TheSecret, m.Plan()+m.Plan("--json")+m.Plan("--html")+m.Plan("--markdown"))
	}
}

func testAFailedDownloadShowsNoSecret(t *testing.T, m *machine.Machine) {
	for _, glyph := range []string{
		fmt.Sprintf("file \"/etc/x\" {\n source = %s\n sha256 = %q\n}\n", goneWithToken(m, "https"), strings.Repeat("0", 64)),
		fmt.Sprintf("repository \"x\" {\n url = %s\n suites = [\"./\"]\n}\n", goneWithToken(m, "http")),
	} {
		m.Declare(machine.OneAttempt + glyph)
		a := m.Run("golem", "apply", "--auto-approve", machine.Site)
		if a.Code == 0 {
			t.Errorf("the download works:\n%s", a.Stdout)
		}
		harness.Says(t, a.Stdout+a.Stderr, "(sensitive value)")
		harness.Hides(t, harness.TheSecret, a.Stdout+a.Stderr)
	}
}
