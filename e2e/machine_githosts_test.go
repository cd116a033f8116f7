package e2e

import (
	"strings"
	"testing"
)

func TestCheckoutsOnAHostWithAPast(t *testing.T) {
	t.Parallel()
	gitRules(t,
		rule{"APasswordInTheSourceStaysPrivate", testAPasswordInTheSourceStaysPrivate},
		rule{"GitTakesNeitherRepositoryNorUmaskFromItsCaller", testGitTakesNeitherRepositoryNorUmaskFromItsCaller},
		rule{"TheFirstFetchGetsTheVersion", testTheFirstFetchGetsTheVersion},
		rule{"AForcePushMakesNoWork", testAForcePushMakesNoWork},
		rule{"ACloneKeepsItsDirectory", testACloneKeepsItsDirectory},
		rule{"ANewUserMustOwnTheCheckout", testANewUserMustOwnTheCheckout},
		rule{"TheConfiguredSSHCommandCounts", testTheConfiguredSSHCommandCounts},
		rule{"APlanLeavesTheIndexAlone", testAPlanLeavesTheIndexAlone},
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

func testAPasswordInTheSourceStaysPrivate(t *testing.T, m *machine) {
	const source = "http://ci:hunter2%40x@127.0.0.1:8418/up"
	m.write("/root/server.pl", gitServer)
	m.sh("perl /root/server.pl >/dev/null 2>&1")
	private := func(outputs ...string) {
		t.Helper()
		says(t, m.read("/root/arguments"), "remote-http")
		for _, text := range append(outputs, m.read("/root/arguments"), m.sh("find /srv/app -type f -perm /044 -exec cat {} +")) {
			for line := range strings.Lines(text) {
				if strings.Contains(line, "hunter2") {
					t.Fatalf("the password shows in %q", line)
				}
			}
		}
	}
	m.declare(`git "/srv/app" { source = "` + source + "\" }\n")
	private(m.plan("--json"), m.apply().stdout, m.inApp("git fetch"))
	says(t, m.plan(), "No changes.")
	m.destroy()
	m.sh("test ! -e /srv/app")

	// A clone that has the password in its URL loses it with a move, and gets it back with the undo.
	config := m.sh("git clone -q " + source + " /srv/app; rm /root/arguments; cat /srv/app/.git/config")
	adopted := m.golem(0, "adopt", "--print-only", "git", "/srv/app").stdout
	says(t, adopted, "http://127.0.0.1:8418/up")
	m.declare("git \"/srv/app\" { source = \"http://127.0.0.1:8418/up\" }\n")
	says(t, m.apply().stdout, "already at commit")
	m.push("echo 2 >f")
	private(adopted, m.apply().stdout)
	m.destroy()
	if now := m.read("/srv/app/.git/config"); now != config {
		t.Errorf("the configuration is\n%s\nwant\n%s", now, config)
	}
}

func testGitTakesNeitherRepositoryNorUmaskFromItsCaller(t *testing.T, m *machine) {
	const files = "find /srv/up -type f -exec cksum {} + | sort"
	before := m.sh(files)
	m.sh("umask 077; GIT_DIR=/srv/up/.git GIT_INDEX_FILE=/srv/up/index GIT_QUARANTINE_PATH=/srv/up golem apply --auto-approve " + site)
	says(t, m.inApp("stat -c %a . lib f"), "755 755 644")
	if m.sh(files) != before {
		t.Error("golem changed the caller's repository")
	}
}

func testTheFirstFetchGetsTheVersion(t *testing.T, m *machine) {
	m.declareVersion(m.sh("git -C /srv/up rev-parse v1")) // the id of an annotated tag
	m.apply()
	says(t, m.plan(), "No changes.")
	m.inApp("git tag mine")
	m.push("echo 2 >f")
	m.sh("cd /srv/up; git tag -f v1; git tag mine; git branch -m fix fix/a")
	m.declareVersion("main")
	m.apply()
	says(t, m.inApp("git show v1:f mine:f; cat f"), "2 1 2")

	m.sh("rm -r /srv/app; git clone -q --depth 1 file:///srv/up /srv/app")
	m.declareVersion("fix/a")
	m.apply()
	m.inApp("grep 1 f")
}

func testAForcePushMakesNoWork(t *testing.T, m *machine) {
	m.push("echo dropped >f")
	m.sh("git clone -q /srv/up /srv/app")
	for _, found := range []bool{true, false} {
		m.apply()
		for _, script := range []string{"git reset --hard HEAD~; echo forced >>f", "echo more >>f"} {
			m.push(script)
			m.apply()
		}
		m.destroy()
		if found {
			says(t, m.inApp("git branch --show-current; cat f; rm -r /srv/app"), "main dropped")
		}
	}
	m.sh("test ! -e /srv/app")
}

func testACloneKeepsItsDirectory(t *testing.T, m *machine) {
	const state = "stat -c '%U:%G %a' .; ls -A"
	m.declare("git \"/srv/app\" {\n  source = \"/srv/up\"\n  user = \"dep\"\n}\n")
	for script, want := range map[string]string{
		"install -d -o dep -g www-data -m 2750 /srv/app":                                   "dep:www-data 2750 .git .gitignore f",
		"mkdir /srv/app; mount -t tmpfs -o mode=751 x /srv/app; mkdir /srv/app/lost+found": "dep:root 751 .git .gitignore f",
	} {
		m.sh(script)
		before := m.inApp(state)
		m.apply()
		says(t, m.inApp(state), want)
		m.destroy()
		if now := m.inApp(state); now != before {
			t.Errorf("the directory is %q, want %q", now, before)
		}
		m.sh("! mountpoint -q /srv/app || umount /srv/app; rmdir /srv/app")
	}
	m.declare("directory \"/srv/app\" {\n  mode = \"0750\"\n  group = \"dep\"\n}\n" + appCheckout)
	m.apply()
	says(t, m.plan(), "No changes.")
	m.destroy()
	m.sh("test ! -e /srv/app")
}

func testANewUserMustOwnTheCheckout(t *testing.T, m *machine) {
	m.apply()
	m.declare("git \"/srv/app\" {\n  source = \"/srv/up\"\n  user = \"dep\"\n}\n")
	says(t, m.applyFails(1), "chown -R dep: /srv/app")
	m.push("chown -R dep: /srv/app; echo 2 >f")
	m.apply()
	says(t, m.inApp("stat -c %U f; cat f"), "dep 2")
}

func testTheConfiguredSSHCommandCounts(_ *testing.T, m *machine) {
	m.write("/root/tunnel", `for last; do :; done; exec sh -c "$last"`)
	m.sh("git config --global core.sshCommand 'sh /root/tunnel'")
	m.declare("git \"/srv/app\" { source = \"localhost:/srv/up\" }\n")
	m.apply()
	m.inApp("rm /root/.gitconfig; git config core.sshCommand 'sh /root/tunnel'")
	m.push("echo 2 >f")
	m.apply()
	m.inApp("grep 2 f")
}

func testAPlanLeavesTheIndexAlone(t *testing.T, m *machine) {
	m.apply()
	before := m.inApp("touch -d yesterday f; cksum .git/index")
	m.plan("--destroy")
	says(t, m.inApp("cksum .git/index"), before)
}
