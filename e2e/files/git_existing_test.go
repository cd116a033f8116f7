package files

import (
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

func TestCheckoutsOnAHostWithAPast(t *testing.T) {
	t.Parallel()
	machine.GitRules(t,
		machine.Rule{Name: "APasswordInTheSourceStaysPrivate", Test: testAPasswordInTheSourceStaysPrivate},
		machine.Rule{Name: "GitTakesNeitherRepositoryNorUmaskFromItsCaller", Test: testGitTakesNeitherRepositoryNorUmaskFromItsCaller},
		machine.Rule{Name: "TheFirstFetchGetsTheVersion", Test: testTheFirstFetchGetsTheVersion},
		machine.Rule{Name: "AForcePushMakesNoWork", Test: testAForcePushMakesNoWork},
		machine.Rule{Name: "ACloneKeepsItsDirectory", Test: testACloneKeepsItsDirectory},
		machine.Rule{Name: "ANewUserMustOwnTheCheckout", Test: testANewUserMustOwnTheCheckout},
		machine.Rule{Name: "TheConfiguredSSHCommandCounts", Test: testTheConfiguredSSHCommandCounts},
		machine.Rule{Name: "APlanLeavesTheIndexAlone", Test: testAPlanLeavesTheIndexAlone},
	)
}

// gitServer serves /srv/up to one login, and logs the arguments of all processes at each request.
const gitServer = `use IO::Socket::INET; use MIME::Base64;
my $server = IO::Socket::INET->new(LocalAddr => "127.0.0.1:8418", Listen => 9, ReuseAddr => 1) or die;
exit if fork;
$SIG{PIPE} = "IGNORE";
my $login = encode_base64('ci:hunter2@x', "");
while (my $c = $server->accept) {
  my $request = do { local $/ = "\r\n\r\n"; <$c> };
  system "ps axww >>/root/arguments; git -C /srv/up update-server-info";
  my ($path) = $request =~ m{^GET /up([^? ]*)};
  if (index($request, $login) < 0) { print $c "HTTP/1.0 401 No\r\nWWW-Authenticate: Basic realm=\"up\"\r\n\r\n" }
  elsif (open my $f, "<", "/srv/up/.git$path") { print $c "HTTP/1.0 200 OK\r\n\r\n", <$f> }
  else { print $c "HTTP/1.0 404 No\r\n\r\n" }
}`

func testAPasswordInTheSourceStaysPrivate(t *testing.T, m *machine.Machine) {
	const source = "http://ci:hunter2%40x@127.0.0.1:8418/up"
	m.Write("/root/server.pl", gitServer)
	m.Sh("perl /root/server.pl >/dev/null 2>&1")
	private := func(outputs ...string) {
		t.Helper()
		harness.Says(t, m.Read("/root/arguments"), "remote-http")
		for _, text := range append(outputs, m.Read("/root/arguments"), m.Sh("find /srv/app -type f -perm /044 -exec cat {} +")) {
			for line := range strings.Lines(text) {
				if strings.Contains(line, "hunter2") {
					t.Fatalf("the password shows in %q", line)
				}
			}
		}
	}
	m.Declare(`git "/srv/app" { source = "` + source + "\" }\n")
	private(m.Plan("--json"), m.Apply().Stdout, inApp(m, "git fetch"))
	harness.Says(t, m.Plan(), "No changes.")
	m.Destroy()
	m.Sh("test ! -e /srv/app")

	// A clone that has the password in its URL loses it with a move, and gets it back with the undo.
	config := m.Sh("git clone -q " + source + " /srv/app; rm /root/arguments; cat /srv/app/.git/config")
	adopted := m.Golem(0, "adopt", "--print-only", "git", "/srv/app").Stdout
	harness.Says(t, adopted, "http://127.0.0.1:8418/up")
	m.Declare("git \"/srv/app\" { source = \"http://127.0.0.1:8418/up\" }\n")
	harness.Says(t, m.Apply().Stdout, "already at commit")
	m.Push("echo 2 >f")
	private(adopted, m.Apply().Stdout)
	m.Destroy()
	if now := m.Read("/srv/app/.git/config"); now != config {
		t.Errorf("the configuration is\n%s\nwant\n%s", now, config)
	}
}

func testGitTakesNeitherRepositoryNorUmaskFromItsCaller(t *testing.T, m *machine.Machine) {
	const files = "find /srv/up -type f -exec cksum {} + | sort"
	before := m.Sh(files)
	m.Sh("umask 077; GIT_DIR=/srv/up/.git GIT_INDEX_FILE=/srv/up/index GIT_QUARANTINE_PATH=/srv/up golem apply --auto-approve " + machine.Site)
	harness.Says(t, inApp(m, "stat -c %a . lib f"), "755 755 644")
	if m.Sh(files) != before {
		t.Error("golem changed the caller's repository")
	}
}

func testTheFirstFetchGetsTheVersion(t *testing.T, m *machine.Machine) {
	declareVersion(m, m.Sh("git -C /srv/up rev-parse v1")) // the id of an annotated tag
	m.Apply()
	harness.Says(t, m.Plan(), "No changes.")
	inApp(m, "git tag mine")
	m.Push("echo 2 >f")
	m.Sh("cd /srv/up; git tag -f v1; git tag mine; git branch -m fix fix/a")
	declareVersion(m, "main")
	m.Apply()
	harness.Says(t, inApp(m, "git show v1:f mine:f; cat f"), "2 1 2")

	m.Sh("rm -r /srv/app; git clone -q --depth 1 file:///srv/up /srv/app")
	declareVersion(m, "fix/a")
	m.Apply()
	inApp(m, "grep 1 f")
}

func testAForcePushMakesNoWork(t *testing.T, m *machine.Machine) {
	m.Push("echo dropped >f")
	m.Sh("git clone -q /srv/up /srv/app")
	for _, found := range []bool{true, false} {
		m.Apply()
		for _, script := range []string{"git reset --hard HEAD~; echo forced >>f", "echo more >>f"} {
			m.Push(script)
			m.Apply()
		}
		m.Destroy()
		if found {
			harness.Says(t, inApp(m, "git branch --show-current; cat f; rm -r /srv/app"), "main dropped")
		}
	}
	m.Sh("test ! -e /srv/app")
}

func testACloneKeepsItsDirectory(t *testing.T, m *machine.Machine) {
	const state = "stat -c '%U:%G %a' .; ls -A"
	m.Declare("git \"/srv/app\" {\n  source = \"/srv/up\"\n  user = \"dep\"\n}\n")
	for script, want := range map[string]string{
		"install -d -o dep -g www-data -m 2750 /srv/app":                                   "dep:www-data 2750 .git .gitignore f",
		"mkdir /srv/app; mount -t tmpfs -o mode=751 x /srv/app; mkdir /srv/app/lost+found": "dep:root 751 .git .gitignore f",
	} {
		m.Sh(script)
		before := inApp(m, state)
		m.Apply()
		harness.Says(t, inApp(m, state), want)
		m.Destroy()
		if now := inApp(m, state); now != before {
			t.Errorf("the directory is %q, want %q", now, before)
		}
		m.Sh("! mountpoint -q /srv/app || umount /srv/app; rmdir /srv/app")
	}
	m.Declare("directory \"/srv/app\" {\n  mode = \"0750\"\n  group = \"dep\"\n}\n" + machine.AppCheckout)
	m.Apply()
	harness.Says(t, m.Plan(), "No changes.")
	m.Destroy()
	m.Sh("test ! -e /srv/app")
}

func testANewUserMustOwnTheCheckout(t *testing.T, m *machine.Machine) {
	m.Apply()
	m.Declare("git \"/srv/app\" {\n  source = \"/srv/up\"\n  user = \"dep\"\n}\n")
	harness.Says(t, m.ApplyFails(1), "chown -R dep: /srv/app")
	m.Push("chown -R dep: /srv/app; echo 2 >f")
	m.Apply()
	harness.Says(t, inApp(m, "stat -c %U f; cat f"), "dep 2")
}

func testTheConfiguredSSHCommandCounts(_ *testing.T, m *machine.Machine) {
	m.Write("/root/tunnel", `for last; do :; done; exec sh -c "$last"`)
	m.Sh("git config --global core.sshCommand 'sh /root/tunnel'")
	m.Declare("git \"/srv/app\" { source = \"localhost:/srv/up\" }\n")
	m.Apply()
	inApp(m, "rm /root/.gitconfig; git config core.sshCommand 'sh /root/tunnel'")
	m.Push("echo 2 >f")
	m.Apply()
	inApp(m, "grep 2 f")
}

func testAPlanLeavesTheIndexAlone(t *testing.T, m *machine.Machine) {
	m.Apply()
	before := inApp(m, "touch -d yesterday f; cksum .git/index")
	m.Plan("--destroy")
	harness.Says(t, inApp(m, "cksum .git/index"), before)
}
