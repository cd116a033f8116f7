package e2e

import (
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"runtime"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
)

// TestLoginsAndPasswords has one host for rules of secrets that apt, debconf and services get.
func TestLoginsAndPasswords(t *testing.T) {
	t.Parallel()
	boot(t).rules(
		rule{"AnArchivesLoginLiesInAClosedFile", testAnArchivesLoginLiesInAClosedFile},
		rule{"AWipedPasswordIsNotWrittenAgain", testAWipedPasswordIsNotWrittenAgain},
		rule{"AnAnswerOfTypePasswordIsAlwaysSecret", testAnAnswerOfTypePasswordIsAlwaysSecret},
		rule{"RunsWithoutAScrollHideAPartOfAText", testRunsWithoutAScrollHideAPartOfAText},
		rule{"WhyDataCouldNotBeReadShowsNoSecret", testWhyDataCouldNotBeReadShowsNoSecret},
		rule{"AFailedDownloadShowsNoSecret", testAFailedDownloadShowsNoSecret},
	)
}

// loopbackServer returns a web server, not yet started, that listens in the machine's own network.
func (m *machine) loopbackServer(handler http.HandlerFunc) *httptest.Server {
	m.t.Helper()
	network, err := os.Open(fmt.Sprintf("/proc/%d/ns/net", m.leader))
	m.check(err)
	defer network.Close()
	server := &httptest.Server{Config: &http.Server{Handler: handler}}
	// The thread has to come back: if it ended, so would the machines that it has started (Pdeathsig).
	runtime.LockOSThread()
	own, err := os.Open("/proc/thread-self/ns/net")
	m.check(err)
	defer own.Close()
	m.check(unix.Setns(int(network.Fd()), unix.CLONE_NEWNET))
	server.Listener, err = net.Listen("tcp4", "127.0.0.1:0")
	m.check(unix.Setns(int(own.Fd()), unix.CLONE_NEWNET))
	runtime.UnlockOSThread()
	m.check(err)
	m.t.Cleanup(server.Close)
	return server
}

func testAnArchivesLoginLiesInAClosedFile(t *testing.T, m *machine) {
	key, _ := m.signedRepo("/srv/repo/paid", tiny{Name: "paid"})
	m.write(site+"/paid.asc", key)
	server := m.loopbackServer(func(w http.ResponseWriter, r *http.Request) {
		if user, password, _ := r.BasicAuth(); user != "bob" || !strings.HasPrefix(password, theSecret) {
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		http.FileServer(http.Dir(m.inside("/srv/repo"))).ServeHTTP(w, r)
	})
	server.Start()
	found, lists := m.print(), m.must("ls", "/var/lib/apt/lists")
	for _, c := range []struct{ password, file string }{
		{theSecret, "auth.conf.d/golem-paid.conf"},
		{theSecret + " blank", "sources.list.d/paid.sources"},
		{theSecret + "@2", "auth.conf.d/golem-paid.conf"},
	} {
		m.declare(fmt.Sprintf("repository \"paid\" {\n url = \"http://bob:${sensitive(%q)}@%s/paid\"\n suites = [\"./\"]\n key = file(\"paid.asc\")\n}\napt \"paid\" {}\n",
			url.User(c.password), server.Listener.Addr()))
		said := m.apply().stdout
		hides(t, theSecret, said)
		if has := m.sh("grep -rl s3cret /etc /var/lib/apt /var/log/apt | xargs stat -c '%a %n'"); strings.TrimSpace(has) != "600 /etc/apt/"+c.file || strings.Contains(said, "Warnings") {
			t.Errorf("the password is in %s after\n%s", has, said)
		}
	}
	m.has("paid=1.0")
	server.Close()
	says(t, m.plan(), "No changes.") // the login is no part of the lists' names, so the plan needs no server
	m.destroy()
	m.same("after destroy", found)
	if now := m.must("ls", "/var/lib/apt/lists"); now != lists {
		t.Errorf("apt's lists are\n%s\nand were\n%s", now, lists)
	}
}

func debconfBlock(question, typ, value string) string {
	return fmt.Sprintf("debconf %q {\n type = %q\n value = %q\n}\n", question, typ, value)
}

func testAWipedPasswordIsNotWrittenAgain(t *testing.T, m *machine) {
	m.repo(tiny{
		Name: "wipes", Templates: "Template: wipes/password\nType: password\nDescription: Password\n",
		Postinst: ". /usr/share/debconf/confmodule\ndb_get wipes/password\necho \"$RET\" >/dev/shm/used\ndb_set wipes/password ''\n",
	})
	declare := func(password string) {
		m.declare(debconfBlock("wipes/password", "password", password) + "apt \"wipes\" {}\n")
	}
	declare(theSecret)
	m.apply()
	says(t, m.read("/dev/shm/used"), theSecret)
	says(t, m.apply().stdout, "No changes.")
	hides(t, theSecret, m.sh("cat /var/cache/debconf/passwords.dat*"))
	declare(theSecret + "2")
	m.apply()
	says(t, m.read("/var/cache/debconf/passwords.dat"), theSecret+"2")
	m.destroy()
	hides(t, theSecret, m.sh("cat /var/cache/debconf/passwords.dat*"))
}

func testAnAnswerOfTypePasswordIsAlwaysSecret(t *testing.T, m *machine) {
	m.sh("echo 'app app/found string old' | debconf-set-selections")
	const database = "cd /var/cache/debconf; head -n 100000 config.dat passwords.dat templates.dat"
	found := m.sh(database)
	for _, question := range []string{"app/new", "app/found"} {
		m.declare(debconfBlock(question, "string", "plain"))
		m.apply()
		m.declare(debconfBlock(question, "password", theSecret))
		hides(t, theSecret, m.plan()+m.apply("--json").stdout+m.golem(0, "state", "export").stdout+m.read("/var/cache/debconf/config.dat"))
		says(t, m.sh("echo get "+question+" | debconf-communicate"), theSecret)
		m.destroy()
		if m.sh(database) != found {
			t.Errorf("%s: debconf's database is not what it was", question)
		}
	}
}

// A command that is not sensitive itself prints the password that it reads in a sensitive file.
func testRunsWithoutAScrollHideAPartOfAText(t *testing.T, m *machine) {
	m.write("/etc/golem/golem.hcl", "policy {\n retry { max_attempts = 1 }\n}\non_failure = [\"tee\", \"/dev/shm/heard\"]\n")
	const file = `file "/etc/login" { content = "password=${sensitive("` + theSecret + `")}\n" }` + "\n"
	const command = `command "login" {
  run  = ["true"]
  undo = ["sh", "-c", "test -e /dev/shm/mended || { echo denied $(cut -d= -f2 /etc/login) >&2; exit 1; }"]
}
`
	golem := func(code int, args ...string) {
		t.Helper()
		a := m.golem(code, args...)
		says(t, a.stdout+a.stderr, "denied (sensitive value)")
		hides(t, theSecret, a.stdout+a.stderr+m.read("/dev/shm/heard"))
	}
	m.declare(file)
	m.apply()
	m.declare(file + command)
	m.apply()
	golem(3, "rollback", "--auto-approve", "--name", "web")
	golem(3, "destroy", "--auto-approve", "--json", "--name", "web")
	golem(0, "show")
	golem(0, "history", "--json")
	m.declare(file + command + strings.Replace(command, `"login"`, `"second"`, 1) + `check "command" { run = ["false"] }`)
	m.plan("--out", "/dev/shm/saved")
	golem(3, "apply", "/dev/shm/saved")
	golem(3, "recover")
	m.sh("touch /dev/shm/mended; rm -r /etc/golem")
	m.destroy()
}

// goneWithToken returns the expression of a URL with a login and a sensitive token. Its server answers 404.
func (m *machine) goneWithToken(scheme string) string {
	server := m.loopbackServer(http.NotFound)
	server.Start()
	return fmt.Sprintf(`"%s://bob:pw@%s/gone?token=${sensitive(%q)}"`, scheme, server.Listener.Addr(), theSecret)
}

func testWhyDataCouldNotBeReadShowsNoSecret(t *testing.T, m *machine) {
	m.write("/dev/shm/token", theSecret)
	for _, c := range []struct{ kind, arguments, why string }{
		{"http", "url = " + m.goneWithToken("http") + fmt.Sprintf("\nsha256 = %q", strings.Repeat("0", 64)), "404"},
		{"command", "run = [\"sh\", \"-c\", \"cat /dev/shm/token >&2; exit 7\"]\nsensitive = true", "7"},
	} {
		declare := func(more string) {
			m.declare(fmt.Sprintf("data %q \"x\" {\n%s\n%s}\nfile \"/etc/x\" { content = jsonencode(data.%[1]s.x) }\n", c.kind, c.arguments, more))
		}
		declare("")
		a := m.golem(1, "plan", site)
		says(t, a.stdout+a.stderr, c.why)
		hides(t, theSecret, a.stdout+a.stderr)
		declare("default = \"none\"\n")
		hides(t, theSecret, m.plan()+m.plan("--json")+m.plan("--html")+m.plan("--markdown"))
	}
}

func testAFailedDownloadShowsNoSecret(t *testing.T, m *machine) {
	for _, glyph := range []string{
		fmt.Sprintf("file \"/etc/x\" {\n source = %s\n sha256 = %q\n}\n", m.goneWithToken("https"), strings.Repeat("0", 64)),
		fmt.Sprintf("repository \"x\" {\n url = %s\n suites = [\"./\"]\n}\n", m.goneWithToken("http")),
	} {
		m.declare(oneAttempt + glyph)
		a := m.run("golem", "apply", "--auto-approve", site)
		if a.code == 0 {
			t.Errorf("the download works:\n%s", a.stdout)
		}
		says(t, a.stdout+a.stderr, "(sensitive value)")
		hides(t, theSecret, a.stdout+a.stderr)
	}
}
