package packages

import (
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

func TestThePurgeOfAPackageFromBeforeGolemIsUndone(t *testing.T) {
	t.Parallel()
	machine.Boot(t).Rules(
		machine.Rule{Name: "ByADestroyAfterAPrune", Test: testAFoundPurgeIsUndoneByADestroy},
		machine.Rule{Name: "ByAFailedLeaf", Test: testAFoundPurgeIsUndoneByAFailedLeaf},
		machine.Rule{Name: "ByARollbackOverTwoSteps", Test: testAFoundPurgeIsUndoneByARollback},
		machine.Rule{Name: "IfOnlyItsConfigurationWasLeft", Test: testAFoundPurgeOfLeftConfigurationIsUndone},
		machine.Rule{Name: "AndSparesAGlyphsFile", Test: testAFoundPurgeSparesAGlyphsFile},
		machine.Rule{Name: "OrTakesTheDataOfGolemsOwnPackage", Test: testAnAbsentPurgeTakesTheDataOfGolemsPackage},
	)
}

// serverPackage has a service, a user, a conffile, a generated key, a default link, logs, and data in two places.
func serverPackage(name string) machine.Package {
	expand := strings.NewReplacer("NAME", name).Replace
	p := machine.UnitPackage(name)
	p.Files[expand("/etc/NAME/main.conf")], p.Conffiles = "port = 1\n", []string{expand("/etc/NAME/main.conf")}
	p.Postinst = expand(`getent passwd NAME >/dev/null || useradd --system NAME
test -e /etc/NAME/key || head -c 30 /dev/urandom | base64 >/etc/NAME/key
test -n "$2" || ln -sf main.conf /etc/NAME/default
install -d -o NAME /var/lib/NAME /var/log/NAME
`) + p.Postinst
	p.Postrm += expand(`if [ "$1" = purge ]; then rm -rf /etc/NAME /var/lib/NAME /var/log/NAME; userdel NAME; fi
if [ "$1" = purge ] && [ -e /srv/NAME/rows ]; then rm -r /srv/NAME; fi
`)
	return p
}

// useServer installs a serverPackage by hand, and uses it. The returned function fails unless its files are as they were.
func useServer(m *machine.Machine, name string) (wantAsBefore func()) {
	expand := strings.NewReplacer("NAME", name).Replace
	m.Repo(serverPackage(name))
	m.Sh(expand(`apt-get install -y -qq NAME; cd /etc/NAME; echo 'port = 2' >main.conf; chmod 600 key; rm default; mkdir conf.d; echo mine >conf.d/a
ln -s a conf.d/b; echo row >/var/lib/NAME/rows; chown NAME /var/lib/NAME/rows; echo line >/var/log/NAME/log`))
	files := expand(`getent passwd NAME; find /etc/NAME /var/lib/NAME /var/log/NAME -printf '%p %y %m %U %G %l\n' -type f -exec cat {} \; | sort
dpkg-query -W -f '${db:Status-Status}' NAME 2>/dev/null | grep -x installed; systemctl is-enabled NAME 2>/dev/null; systemctl is-active NAME; true`)
	before := ""
	return func() {
		m.T.Helper()
		if now := m.Sh("set +e; " + files); before == "" {
			before = now
		} else if now != before {
			m.T.Errorf("%s is\n%s\nwant\n%s", name, now, before)
		}
	}
}

func purgeBlock(name string) string {
	return "apt \"" + name + "\" {\n  ensure = \"absent\"\n  purge = true\n}\n"
}

func wantPurged(m *machine.Machine, name string) {
	m.T.Helper()
	m.Sh(strings.ReplaceAll("! dpkg -s NAME >/dev/null 2>&1 && ! test -e /etc/NAME && ! test -e /var/lib/NAME", "NAME", name))
	harness.Says(m.T, m.Plan(), "No changes.")
}

func testAFoundPurgeIsUndoneByADestroy(t *testing.T, m *machine.Machine) {
	compare := useServer(m, "oldsrv")
	compare()
	m.Declare(purgeBlock("oldsrv"))
	out := m.Apply().Stdout
	harness.Says(t, planOf(out), "its data goes to the backups: /var/lib/oldsrv (")
	wantPurged(m, "oldsrv")
	harness.SaysAll(t, m.Golem(0, "backups", "list").Stdout, "/etc/oldsrv/main.conf", "/etc/oldsrv/key", "/etc/oldsrv/conf.d/a", "/var/lib/oldsrv")
	m.Declare(purgeBlock("oldsrv") + "file \"/srv/later\" { content = \"x\" }\n")
	m.Apply()
	m.Golem(0, "state", "prune", "--keep", "0s")
	m.Destroy()
	compare()
}

func testAFoundPurgeIsUndoneByAFailedLeaf(_ *testing.T, m *machine.Machine) {
	compare := useServer(m, "failsrv")
	compare()
	m.Declare(machine.OneAttempt + purgeBlock("failsrv") + "command \"fails\" { run = \"false\" }\n")
	m.ApplyFails(3)
	compare()
}

func testAFoundPurgeIsUndoneByARollback(_ *testing.T, m *machine.Machine) {
	compare := useServer(m, "twosrv")
	m.Sh("systemctl disable --now twosrv; mkdir /srv/twosrv; echo far >/srv/twosrv/rows")
	compare()
	m.Declare("apt \"twosrv\" {}\n")
	m.Apply()
	m.Declare(purgeBlock("twosrv"))
	m.Apply()
	wantPurged(m, "twosrv")
	m.Holds("/srv/twosrv/rows", "far\n")
	rollBackWeb(m)
	compare()

	m.Declare("apt \"twosrv\" { ensure = \"absent\" }\n")
	m.Apply()
	m.Declare(purgeBlock("twosrv"))
	m.Apply()
	wantPurged(m, "twosrv")
	m.Destroy()
	m.Sh("rm -f /etc/twosrv/default") // a first installation creates it, and only the purge of an installed package proves that it was missing
	compare()
}

func testAFoundPurgeOfLeftConfigurationIsUndone(t *testing.T, m *machine.Machine) {
	compare := useServer(m, "leftsrv")
	m.Sh("apt-get remove -y -qq leftsrv")
	compare()
	m.Declare(purgeBlock("lefts*"))
	out := m.Apply().Stdout
	harness.Says(t, planOf(out), "dpkg no longer lists the removed package")
	wantPurged(m, "leftsrv")
	m.Destroy()
	compare()
}

func testAFoundPurgeSparesAGlyphsFile(t *testing.T, m *machine.Machine) {
	compare := useServer(m, "heldsrv")
	compare()
	m.Declare("file \"/etc/heldsrv/conf.d/c\" { content = \"c\" }\n" + purgeBlock("heldsrv"))
	m.Apply()
	m.Holds("/etc/heldsrv/conf.d/c", "c")
	harness.Says(t, m.Plan(), "No changes.")
	m.Destroy()
	compare()
}

func testAnAbsentPurgeTakesTheDataOfGolemsPackage(t *testing.T, m *machine.Machine) {
	applyPackage(m, serverPackage("ownsrv"), false)
	m.Sh("echo row >/var/lib/ownsrv/rows")
	m.Declare("apt \"ownsrv\" { ensure = \"absent\" }\n")
	m.Apply()
	m.Holds("/var/lib/ownsrv/rows", "row\n")
	m.Declare(purgeBlock("ownsrv"))
	harness.Says(t, planOf(m.Apply().Stdout), "its data goes to the backups: /var/lib/ownsrv (")
	wantPurged(m, "ownsrv")
	m.Destroy()
	m.Sh("! test -e /etc/ownsrv")
}

func TestARealServerFromBeforeGolemReturnsFromItsPurge(t *testing.T) {
	t.Parallel()
	m, redis := machine.ServerHost(t), realDatabases[0]
	m.Sh("DEBIAN_FRONTEND=noninteractive apt-get install -y -qq redis-server; echo 'maxclients 77' >>/etc/redis/redis.conf; " + redis.write)
	const files = `find /etc -printf '%p %y %m %U %G %l\n' | sort; cksum /etc/redis/*; getent passwd redis`
	before := strings.Split(m.Sh(files), "\n")
	m.Declare(purgeBlock("redis-*"))
	m.Apply()
	m.Sh("! test -e /etc/redis/redis.conf && ! dpkg -s redis-server 2>&1")
	m.Destroy()
	hasRow(m, redis, "after the destroy")
	if difference := harness.Difference(before, strings.Split(m.Sh(files), "\n")); difference != "" {
		t.Errorf("after the destroy:\n%s", difference)
	}
}
