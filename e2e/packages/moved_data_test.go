package packages

import (
	"fmt"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
	"golem/e2e/steady"
)

// TestDataIsFoundWhereverItLies has one host for the rules of data outside a package's directories. /data is another file system.
func TestDataIsFoundWhereverItLies(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t, "--bind=/dev/fuse")
	mountData(m)
	m.Rules(
		machine.Rule{Name: "ALinkToMovedDataStaysAndComesBackFirst", Test: testALinkToMovedDataStaysAndComesBackFirst},
		machine.Rule{Name: "WhatAnAccountOwnsIsData", Test: testWhatAnAccountOwnsIsData},
		machine.Rule{Name: "ARemovalScriptIsHeldToThePlan", Test: testARemovalScriptIsHeldToThePlan},
		machine.Rule{Name: "DataThatCannotBeReadStays", Test: testDataThatCannotBeReadStays},
		machine.Rule{Name: "TheUndoOfATryLeavesMovedData", Test: testTheUndoOfATryLeavesMovedData},
		machine.Rule{Name: "TheRollbackOfAnUpgradeLeavesMovedData", Test: testTheRollbackOfAnUpgradeLeavesMovedData},
		machine.Rule{Name: "AFailedRemovalRestoresTheLink", Test: testAFailedRemovalRestoresTheLink},
		machine.Rule{Name: "WhatAGlyphLeavesIsData", Test: testWhatAGlyphLeavesIsData},
		machine.Rule{Name: "ADirectoryGoesWithTheGlyphsInIt", Test: testADirectoryGoesWithTheGlyphsInIt},
	)
}

func mountData(m *machine.Machine) { m.Sh("mkdir /data; mount -t tmpfs -o mode=755 data /data") }

func rollBackWeb(m *machine.Machine, flags ...string) string {
	m.T.Helper()
	return m.Golem(0, append([]string{"rollback", "--auto-approve", "--name", "web"}, flags...)...).Stdout
}

// planOf returns the plan in the output of a run.
func planOf(output string) string { return strings.Join(planEntries(output), "\n") }

// dropper is a package that ships /var/lib/NAME. Like PostgreSQL's, its purge empties the directory that /etc/NAME/dir names, and
// its installation reads the rows there, into /dev/shm/NAME.saw.
func dropper(name string) machine.Package {
	p := toy{name: name, traits: []string{"conffile", "account"}}.version(1)
	p.Files["/var/lib/"+name+"/README"] = "The rows are here.\n"
	p.Postinst += strings.ReplaceAll(`[ -e /etc/NAME/dir ] || echo /var/lib/NAME >/etc/NAME/dir
cat "$(cat /etc/NAME/dir)/rows" >/dev/shm/NAME.saw || true
`, "NAME", name)
	p.Postrm += strings.ReplaceAll(`[ "$1" != purge ] || rm -rf "$(cat /etc/NAME/dir || echo /var/lib/NAME)"/* /var/lib/NAME /etc/NAME`, "NAME", name) + "\n"
	return p
}

func applyDropper(m *machine.Machine, name string, purge bool) {
	m.T.Helper()
	m.Repo(dropper(name))
	m.Declare(aptBlock(name, purge))
	m.Apply()
}

func testALinkToMovedDataStaysAndComesBackFirst(t *testing.T, m *machine.Machine) {
	applyDropper(m, "linkd", true)
	m.Sh("echo row >/var/lib/linkd/rows; mv /var/lib/linkd /data; ln -s /data/linkd /var/lib/linkd")
	harness.SaysAll(t, planOf(m.Destroy().Stdout), "the link /var/lib/linkd goes to the backups", "Data that stays: /data/linkd (")
	m.Sh("! test -L /var/lib/linkd && ! test -e /etc/linkd")
	rollBackWeb(m)
	m.Holds("/dev/shm/linkd.saw", "row\n")

	m.Declare(aptBlock("linkd", false))
	m.Apply()
	harness.Says(t, planOf(m.Destroy().Stdout), "Data that stays: /var/lib/linkd (a link to /data/linkd)")
	m.Sh("grep row /var/lib/linkd/rows; test -e /etc/linkd/linkd.conf")
}

func testWhatAnAccountOwnsIsData(t *testing.T, m *machine.Machine) {
	applyDropper(m, "ownd", true)
	m.Sh("mkdir /data/ownd /data/ownd/empty; echo row >/data/ownd/rows; chown -R ownd: /data/ownd; echo /data/ownd >/etc/ownd/dir")
	said := m.Destroy().Stdout
	harness.Says(t, planOf(said), "Data that stays: /data/ownd (4 bytes)")
	harness.Says(t, said, "/data/ownd: the removal script of ownd deleted data there, and golem restored it")
	m.Sh("test $(stat -c %U /data/ownd/empty) = ownd")
	rollBackWeb(m)
	m.Holds("/dev/shm/ownd.saw", "row\n")

	m.Declare(aptBlock("ownd", false))
	m.Apply()
	harness.Says(t, planOf(m.Destroy().Stdout), "Data that stays: /data/ownd (4 bytes)")
	m.Holds("/etc/ownd/dir", "/data/ownd\n")
}

// testARemovalScriptIsHeldToThePlan: the data is root's and no link leads there, so only the script finds it.
func testARemovalScriptIsHeldToThePlan(t *testing.T, m *machine.Machine) {
	applyDropper(m, "rootd", false)
	m.Sh("mkdir -p /data/rootd/empty; echo row >/data/rootd/rows; echo /data/rootd >/etc/rootd/dir")
	harness.Says(t, m.Destroy().Stdout, "/data/rootd: the removal script of rootd deleted data there, and golem restored it")
	m.Sh("grep row /data/rootd/rows; test -d /data/rootd/empty; ! test -e /etc/rootd")
}

func testDataThatCannotBeReadStays(t *testing.T, m *machine.Machine) {
	applyDropper(m, "blindd", false)
	m.Sh(`mkdir /mnt/disk /mnt/hangs; echo 'LABEL=gone /mnt/disk ext4 nofail' >>/etc/fstab; echo /mnt/disk/set >/etc/blindd/dir
cd /var/lib/blindd; ln -s /mnt/disk/linked disk; ln -s /mnt/hangs/rows far; ln -s /root planted; chown -h nobody planted`)
	defer m.Sh("sed -i /LABEL=gone/d /etc/fstab; systemctl daemon-reload")
	// No daemon ever answers for this file system.
	said := m.Sh(`exec 7<>/dev/fuse
mount -ic -t fuse.sshfs -o fd=7,rootmode=40000,user_id=0,group_id=0 server: /mnt/hangs
trap 'umount -cl /mnt/hangs' EXIT
golem destroy --auto-approve --name web 7>&-`)
	harness.SaysAll(t, planOf(said),
		"/mnt/disk/linked (not read: its disk is not mounted)", "/mnt/disk/set (not read: its disk is not mounted)",
		"/mnt/hangs/rows (not read: it is on a network file system)",
		"/root (not read: the link /var/lib/blindd/planted is nobody's, not root's)")
	m.Sh("cd /var/lib/blindd; test -L disk; test -L far; test -L planted; test -e /etc/blindd/dir; id blindd")
}

// testTheUndoOfATryLeavesMovedData: dpkg has worked since, so apt removes the package, dpkg the link, and the script the dump.
func testTheUndoOfATryLeavesMovedData(t *testing.T, m *machine.Machine) {
	p := dropper("tryd")
	p.Postrm += "rm -f /data/tryd.dump\n"
	m.Repo(p, toy{name: "later"}.version(1))
	m.Try("t", aptGet+"install tryd")
	m.Sh(`echo row >/var/lib/tryd/rows; mv /var/lib/tryd /data; ln -s /data/tryd /var/lib/tryd
echo row >/data/tryd.dump; chown tryd /data/tryd.dump`)
	byHand(m, "install later")
	said := m.Untry("t")
	harness.Says(t, said, "a removal script deleted /data/tryd.dump, which golem restored")
	harness.SaysAll(t, planOf(said), "/var/lib/tryd (a link to /data/tryd)", "/data/tryd.dump (4 bytes)")
	m.Sh("grep row /var/lib/tryd/rows; grep row /data/tryd.dump; id tryd; ! test -e /usr/bin/tryd")
}

func testTheRollbackOfAnUpgradeLeavesMovedData(t *testing.T, m *machine.Machine) {
	migrates := func(version int) machine.Package {
		p := toy{name: "schemad", traits: []string{"state"}}.version(version)
		p.Postinst += fmt.Sprintf("echo %d >/var/lib/schemad/schema\n", version)
		return p
	}
	m.Repo(migrates(1))
	byHand(m, "install schemad")
	m.Repo(migrates(2))
	m.Golem(0, "upgrade", "--auto-approve")
	m.Sh("echo row >/var/lib/schemad/rows; mv /var/lib/schemad /data; ln -s /data/schemad /var/lib/schemad")
	harness.Says(t, planOf(m.Golem(0, "rollback", "--upgrade", "--auto-approve").Stdout), "a link to /data/schemad")
	m.Has("schemad=1")
	m.Holds("/var/lib/schemad/schema", "2\n")
}

func testAFailedRemovalRestoresTheLink(_ *testing.T, m *machine.Machine) {
	p := dropper("stuckd")
	p.Postrm += "[ \"$1\" != remove ] || [ ! -e /dev/shm/refuse ]\n"
	m.Repo(p)
	m.Declare(aptBlock("stuckd", false))
	m.Apply()
	m.Sh("echo row >/var/lib/stuckd/rows; mv /var/lib/stuckd /data; ln -s /data/stuckd /var/lib/stuckd; touch /dev/shm/refuse")
	m.Golem(3, "destroy", "--auto-approve", "--name", "web")
	m.Sh("rm /dev/shm/refuse; test -L /var/lib/stuckd")
	m.Holds("/dev/shm/stuckd.saw", "row\n")
}

func testWhatAGlyphLeavesIsData(t *testing.T, m *machine.Machine) {
	m.Repo(dropper("leftd"), dropper("moded"), dropper("pulledd"), toy{name: "puller", depends: "pulledd"}.version(1))
	scroll := aptBlock("leftd", false) + aptBlock("moded", false) + aptBlock("puller", false)
	for _, file := range []string{"/etc/leftd/site", "/etc/pulledd/site"} {
		scroll += fmt.Sprintf("file %q {\n  content = \"mine\"\n  on_undeclare = \"leave\"\n}\n", file)
	}
	m.Declare(scroll)
	m.Apply()
	m.Write("/var/lib/moded/rows", "row\n")
	m.Declare(scroll + `file "/var/lib/moded/rows" { mode = "0600" }`)
	m.Apply()
	harness.SaysAll(t, planOf(m.Destroy().Stdout), "Data that stays: /etc/leftd (", "Data that stays: /etc/pulledd (", "Data that stays: /var/lib/moded (")
	m.Sh("grep mine /etc/leftd/site; grep mine /etc/pulledd/site; grep row /var/lib/moded/rows")
}

func testADirectoryGoesWithTheGlyphsInIt(t *testing.T, m *machine.Machine) {
	common := toy{name: "www-common"}.version(1)
	common.Files["/var/www/html/index.html"], common.Files["/var/ftp/pub/README"] = "It works.\n", "Empty.\n"
	m.Repo(common, toy{name: "www", depends: "www-common"}.version(1))
	found := m.Print()
	m.Declare(aptBlock("www", false) + "directory \"/var/www/shop\" {}\nfile \"/var/ftp/shop/list\" { content = \"x\" }\n")
	m.Apply()
	saysNot(t, m.Destroy().Stdout, "holds shop")
	m.Same("after destroy", found)
}

// A move is a real server whose data goes to /data/moved. point is a script that makes it use that; "" leaves the data in its place.
type move struct {
	realDatabase
	how, point string
}

func moves() []move {
	const link = "ln -s /data/moved $dir"
	redis, postgres, mariadb, cluster := realDatabases[0], realDatabases[1], realDatabases[2], realDatabases[1]
	cluster.dir += "/*/main"
	postfix := realDatabase{
		"postfix", "postfix@-", "/var/spool/postfix",
		"postconf defer_transports=local,smtp; systemctl restart postfix postfix@-; echo text | sendmail -f kept root",
		"postfix status 2>/dev/null && postqueue -p | grep -o kept",
	}
	return []move{
		{redis, "by a link", link},
		{redis, "by a setting", `sed -i 's|^dir .*|dir /data/moved|' /etc/redis/redis.conf; cd /etc/systemd/system; mkdir redis-server.service.d
printf '[Service]\nReadWritePaths=/data\n' >redis-server.service.d/data.conf; systemctl daemon-reload`},
		{cluster, "by a link", link},
		{cluster, "by a setting", "pg_conftool set data_directory /data/moved"},
		{postgres, "with its home", link},
		{postgres, "in its place", ""},
		{mariadb, "by a link", link},
		{mariadb, "by a setting", `printf '[mysqld]\ndatadir = /data/moved\n' >>/etc/mysql/mariadb.conf.d/50-server.cnf`},
		{postfix, "by a link", link},
		{postfix, "by a setting", "postconf queue_directory=/data/moved"},
	}
}

// Each server is destroyed and rolled back twice: as it is, and with purge = true.
func TestARealServerComesBackWithItsMovedData(t *testing.T) {
	t.Parallel()
	all := moves()
	for _, i := range steady.First(t, len(all), 1) {
		t.Run(all[i].name+" "+all[i].how, all[i].test)
	}
}

func (db move) test(t *testing.T) {
	t.Parallel()
	boot := machine.LargeServerHost
	if db.name == "redis-server" {
		boot = machine.ServerHost
	}
	m := boot(t)
	mountData(m)
	m.Write("/etc/apt/apt.conf.d/99lean", "APT::Install-Recommends false;\n")
	// The libraries would take most of the time of each removal and rollback.
	byHand(m, "install $(apt-get --simulate install "+db.name+" | awk '/^Inst (lib|perl|locales)/ && !/maria|mysql/ { print $2 }')")
	m.Declare(aptBlock(db.name, false))
	m.Apply()
	m.Until("the row is written", func() bool { return m.Run("sh", "-ec", db.write).Code == 0 })
	purges := []bool{true} // TestARowSurvivesItsRealDatabase has the rest for data in its place
	if db.point != "" {
		purges = []bool{false, true}
		m.Sh(fmt.Sprintf("units=$(systemctl list-units --plain --no-legend '%s.service' | cut -d' ' -f1); dir=$(echo %s)\n"+
			"systemctl stop $units; mv $dir /data/moved\n%s\nsystemctl start $units", db.unit, db.dir, db.point))
	}
	hasRow(m, db.realDatabase, "before destroy")
	for _, purge := range purges {
		m.Declare(aptBlock(db.name, purge))
		m.Apply()
		said := m.Destroy().Stdout
		t.Log(said)
		if db.point != "" {
			harness.Says(t, planOf(said), "Data that stays: /data/moved")
			m.Sh("grep -rq kept /data/moved")
		}
		t.Log(rollBackWeb(m))
		hasRow(m, db.realDatabase, fmt.Sprintf("after the rollback, with purge = %t", purge))
		m.Settled()
	}
}
