package e2e

import (
	"strings"
	"testing"
)

// TestUsersThatOwnFiles has one host for the rules of users whose files may outlive them.
func TestUsersThatOwnFiles(t *testing.T) {
	t.Parallel()
	m := boot(t)
	m.sh(`apt-get install -y -qq --no-install-recommends cron git; mkdir -p /var/lib/systemd/linger
git init -q -b main /srv/repo/r; cd /srv/repo/r; echo x >x; git add x; git -c user.name=a -c user.email=a@b commit -qm x
git config --system safe.directory '*'`)
	m.rules(
		rule{"ANewUserDoesNotGetTheHomeThatGolemLeft", testANewUserDoesNotGetTheHomeThatGolemLeft},
		rule{"AClosedUserLosesItsRightsUntilItIsDeclaredAgain", testAClosedUserLosesItsRightsUntilItIsDeclaredAgain},
		rule{"LogsCachesAndACrontabKeepNoUser", testLogsCachesAndACrontabKeepNoUser},
		rule{"ReplacedKeysKeepNoHome", testReplacedKeysKeepNoHome},
		rule{"AHomeThatTheSameRunEmptiesGoes", testAHomeThatTheSameRunEmptiesGoes},
		rule{"AUserIsClosedIfAnUndoLeavesItsFiles", testAUserIsClosedIfAnUndoLeavesItsFiles},
	)
}

// isClosed wants a user that has expired, and has no additional group, keys, crontab or linger.
func (m *machine) isClosed(name string) {
	m.t.Helper()
	says(m.t, m.must("chage", "--list", name), "Account expires : Jan 02, 1970")
	if groups := strings.Fields(m.must("id", "-Gn", name)); len(groups) != 1 {
		m.t.Errorf("%s is still in %v", name, groups)
	}
	for _, file := range []string{"/home/" + name + "/.ssh/authorized_keys", "/var/spool/cron/crontabs/" + name, "/var/lib/systemd/linger/" + name} {
		if m.exists(file) {
			m.t.Errorf("%s is still there", file)
		}
	}
}

func testANewUserDoesNotGetTheHomeThatGolemLeft(t *testing.T, m *machine) {
	found := m.print()
	m.declare(`user "bob" {}`)
	m.apply()
	m.must("runuser", "-u", "bob", "--", "mkdir", "/home/bob/private")
	m.destroy()
	eveComesAndGoes := func(owner string) {
		t.Helper()
		m.declare(`user "eve" {}`)
		m.apply()
		says(t, m.must("stat", "-c", "%U:%G", "/home/bob/private"), owner)
		says(t, m.destroy().stdout, "removed user:eve")
	}
	eveComesAndGoes("bob:bob")
	m.isClosed("bob")

	// A home without a user, as older golems left it, too.
	m.declare(`user "bob" { ensure = "absent" }`)
	m.apply()
	m.destroy()
	eveComesAndGoes("UNKNOWN:UNKNOWN")
	m.must("rm", "-r", "/home/bob")
	m.same("without the home", found)
}

func testAClosedUserLosesItsRightsUntilItIsDeclaredAgain(t *testing.T, m *machine) {
	found := m.print()
	m.declare("user \"cyd\" {\n  groups = [\"adm\"]\n  expires = \"2099-01-01\"\n  authorized_keys = [\"" + deployKey + "\"]\n}\n")
	m.apply()
	m.sh(`echo '0 0 30 2 * true' | crontab -u cyd -; touch /var/lib/systemd/linger/cyd; gpasswd --add cyd sudo
echo 'ssh-rsa by hand' >>/home/cyd/.ssh/authorized_keys; runuser -u cyd -- touch /home/cyd/work`)
	open := m.print()
	rights := []string{"/home/cyd/.ssh/authorized_keys", "/var/spool/cron/crontabs/cyd", "/var/lib/systemd/linger/cyd"}
	m.declare("")
	plan := m.plan()
	t.Log(plan)
	saysAll(t, plan, append(rights, "- user:cyd close", "/home/cyd/work", "the account expires, leaves adm, leaves sudo", "golem backups")...)
	says(t, m.apply().stdout, "closed user:cyd")
	m.isClosed("cyd")
	m.settled()
	saysAll(t, m.golem(0, "backups", "list").stdout, rights...)
	closed := m.print()

	// A leaf that opens the user and then fails leaves it closed.
	m.declare("policy {\n  retry { max_attempts = 1 }\n}\nuser \"cyd\" {}\ncommand \"fails\" { run = [\"false\"] }\n")
	m.golem(3, "apply", "--auto-approve", site)
	m.same("after the failed leaf", closed)

	t.Log(m.golem(0, "rollback", "--auto-approve", "--to", "1", "--name", "web").stdout)
	m.same("after the rollback", open)
	m.destroy()
	m.same("closed a second time", closed)

	// What only the old glyph declared does not come back.
	m.declare(`user "cyd" {}`)
	m.apply()
	m.settled()
	says(t, m.must("chage", "--list", "cyd"), "Account expires : never")
	if keys, groups := m.read(rights[0]), m.must("id", "-Gn", "cyd"); keys != "ssh-rsa by hand\n" || groups != "cyd sudo\n" {
		t.Errorf("cyd has the keys %q and the groups %q", keys, groups)
	}
	m.sh("rm -r /home/cyd/work /home/cyd/.ssh")
	m.destroy()
	m.same("after destroy without the files", found)
	m.golem(0, "state", "check")
}

func testLogsCachesAndACrontabKeepNoUser(t *testing.T, m *machine) {
	found := m.print()
	m.declare(`user "dan" {}`)
	m.apply()
	m.sh(`echo '0 0 30 2 * true' | crontab -u dan -; touch /var/log/dan /var/cache/dan; chown dan /var/log/dan /var/cache/dan`)
	saysAll(t, m.destroy().stdout, "golem backups will keep /var/spool/cron/crontabs/dan", "removed user:dan")
	m.must("rm", "/var/log/dan", "/var/cache/dan")
	m.same("after destroy", found)
}

func testReplacedKeysKeepNoHome(t *testing.T, m *machine) {
	m.must("useradd", "--create-home", "found")
	found := m.print()
	for _, key := range []string{deployKey, deployKey + "2"} {
		keys := ` { authorized_keys = ["` + key + `"] }` + "\n"
		m.declare(`user "made"` + keys + `user "found"` + keys)
		m.apply()
	}
	says(t, m.destroy().stdout, "removed user:made")
	m.same("after destroy", found)
}

func testAHomeThatTheSameRunEmptiesGoes(t *testing.T, m *machine) {
	found := m.print()
	for _, glyph := range []string{
		"git \"/home/dep/app\" {\n  source = \"/srv/repo/r\"\n",
		"command \"plain\" {\n  run = [\"mkdir\", \"/home/dep/app\"]\n  undo = [\"rm\", \"-rf\", \"/home/dep/app\"]\n",
	} {
		m.declare("user \"dep\" {}\n" + glyph + "  user = \"dep\"\n}\n")
		m.apply()
		said := m.destroy().stdout
		t.Log(said)
		saysAll(t, said, "- user:dep remove golem created it, and its home /home/dep", "removed user:dep")
		m.same("after destroy of "+glyph, found)
	}
}

func testAUserIsClosedIfAnUndoLeavesItsFiles(t *testing.T, m *machine) {
	m.declare(`
group "crew" {}
user "fay" { group = "crew" }
command "leaves" {
  run  = ["touch", "/home/fay/left"]
  undo = ["true"]
  user = "fay"
}
`)
	m.apply()
	saysAll(t, m.destroy().stdout, "it stays if it is still in use then: /home/fay/left; in that case golem closes it", "closed user:fay", "forgotten group:crew")
	m.isClosed("fay")
	says(t, m.must("stat", "-c", "%U:%G", "/home/fay/left"), "fay:crew")
}
