package checkpoint

import (
	"fmt"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// Each version N of these toy packages renames the column of its one table to vN, so no other version can read the data.
const (
	brokenVersion = 3 // migrates, and then fails its check
	dumpsDir      = "/var/cache/dbconfig-common/backups"
)

// An application is a toy package on a host. Its program prints the rows, or adds one.
type application struct {
	m    *machine.Machine
	name string
	// release returns a version of the package.
	release func(version int) machine.Package
	// data is the value for checkpoint.
	data string
	// byUpgrade is set if golem upgrade changes the version, and not the scroll.
	byUpgrade               bool
	hasCheckpoint, hasCheck bool
	// isFound is set if golem finds the data, so that only an empty list prevents a checkpoint.
	isFound bool
}

func programOf(version int, script string) string {
	if version == brokenVersion {
		script = `[ "$1" != check ] || exit 1` + "\n" + script
	}
	return "#!/bin/sh\nset -e\n" + script
}

// withDbconfig returns a package whose database in PostgreSQL is migrated by dbconfig-common. There, it has a name of its own,
// as roundcube-core has the name roundcube.
func withDbconfig(m *machine.Machine, name string) *application {
	own := dbconfigName(name)
	script := func(kind string) string {
		return fmt.Sprintf(". /usr/share/debconf/confmodule\n. /usr/share/dbconfig-common/dpkg/%s.pgsql\ndbc_go %s \"$@\"\n", kind, own)
	}
	return &application{m: m, name: name, isFound: true, data: "database:" + own, release: func(version int) machine.Package {
		sql := "/usr/share/dbconfig-common/data/" + own
		p := machine.Package{
			Name: name, Version: fmt.Sprint(version), Depends: "dbconfig-pgsql", Config: script("config"), Postinst: script("postinst"),
			Files: map[string]string{
				sql + "/install/pgsql": fmt.Sprintf("CREATE TABLE notes (v%d text);\n", version),
				"/usr/bin/" + name: programOf(version, fmt.Sprintf(`cd /; sql="SELECT v%d FROM notes"
[ "$1" != add ] || sql="INSERT INTO notes VALUES ('$2')"
setpriv --reuid=postgres --regid=postgres --clear-groups %s -XqAt -d %s -c "$sql"`, version, m.Psql(), own)),
			},
		}
		for v := 2; v <= version; v++ {
			p.Files[fmt.Sprintf("%s/upgrade/pgsql/%d", sql, v)] = fmt.Sprintf("ALTER TABLE notes RENAME v%d TO v%d;\n", v-1, v)
		}
		return p
	}}
}

func dbconfigName(pkg string) string { return pkg + "db" }

// withSQLite returns a package whose service migrates its file when it starts, and refuses a newer one.
func withSQLite(m *machine.Machine, name string) *application {
	return &application{m: m, name: name, data: "/var/lib/" + name, release: func(version int) machine.Package {
		p := machine.UnitPackage(name)
		p.Version, p.Depends = fmt.Sprint(version), p.Depends+", python3"
		p.Files["/lib/systemd/system/"+name+".service"] = fmt.Sprintf("[Unit]\nStartLimitIntervalSec=0\n[Service]\nStateDirectory=%s\n"+
			"ExecStartPre=/usr/bin/%[1]s migrate\nExecStart=/bin/sleep infinity\n[Install]\nWantedBy=multi-user.target\n", name)
		p.Files["/usr/bin/"+name] = programOf(version, fmt.Sprintf(`exec python3 -IS - "$@" <<'END'
import sqlite3, sys
own, db = %d, sqlite3.connect("/var/lib/%s/notes.db", isolation_level=None)
has = db.execute("PRAGMA user_version").fetchone()[0]
if sys.argv[1] == "migrate":
    if has > own: sys.exit("error: the data is too new")
    if has == 0: db.execute(f"CREATE TABLE notes (v{own} text)")
    elif has < own: db.execute(f"ALTER TABLE notes RENAME v{has} TO v{own}")
    db.execute(f"PRAGMA user_version = {own}")
elif sys.argv[1] == "add": db.execute("INSERT INTO notes VALUES (?)", sys.argv[2:])
else: print(*(row[0] for row in db.execute(f"SELECT v{own} FROM notes")))
END
`, version, name))
		return p
	}}
}

func (a *application) declare(version int) {
	text := fmt.Sprintf("%sapt %q {\n", patient, a.name)
	if !a.byUpgrade {
		text += fmt.Sprintf("version = \"%d\"\nallow_downgrade = true\n", version)
	}
	if a.hasCheckpoint && !a.isFound {
		text += fmt.Sprintf("checkpoint = [%q]\n", a.data)
	}
	if !a.hasCheckpoint && a.isFound {
		text += "checkpoint = []\n"
	}
	text += "}\n"
	if !a.byUpgrade {
		text += fmt.Sprintf("file \"/etc/unrelated\" { content = \"%d\" }\n", version)
	}
	if a.hasCheck {
		text += fmt.Sprintf("check \"command\" {\nrun = [%q, \"check\"]\ntimeout = \"5s\"\n}\n", a.name)
	}
	a.m.Declare(text)
}

// install installs version 1, and writes a row.
func (a *application) install() {
	a.m.Repo(a.release(1))
	a.declare(1)
	a.m.Apply()
	a.m.Must(a.name, "add", "first")
}

// update publishes a version and installs it. It wants an exit code, and returns all output.
func (a *application) update(version, code int, flags ...string) string {
	a.m.T.Helper()
	a.m.Repo(a.release(version))
	args := []string{"upgrade", "--auto-approve", a.name}
	if !a.byUpgrade {
		a.declare(version)
		args = machine.ApplySite
	}
	answer := a.m.Golem(code, append(args, flags...)...)
	a.m.T.Logf("update to %d:\n%s%s", version, answer.Stdout, answer.Stderr)
	return answer.Stdout + answer.Stderr
}

func (a *application) rollbackCommand() string {
	if a.byUpgrade {
		return "golem rollback --upgrade"
	}
	return "golem rollback"
}

func (a *application) rollBack(code int, flags ...string) string {
	a.m.T.Helper()
	return rollBack(a.m, code, append(strings.Fields(a.rollbackCommand())[2:], flags...)...)
}

// is wants a version that dpkg has set up, and that reads some rows.
func (a *application) is(version int, rows string) {
	a.m.T.Helper()
	a.m.Has(fmt.Sprintf("%s=%d", a.name, version))
	same(a.m.T, "dpkg's complaints", a.m.Sh("dpkg --audit; find /var/lib/dpkg/info -name '*-aside'"), "")
	same(a.m.T, "the rows", a.m.Must(a.name, "list"), rows)
	if strings.HasPrefix(a.data, "/") {
		a.m.Is(a.name + ".service active")
	}
}

func (a *application) dumps() []string {
	return strings.Fields(a.m.Sh("find " + dumpsDir + " -name '" + dbconfigName(a.name) + "_*' | sort"))
}

// goesBackWithItsData makes a good, a regretted and a failed update with a checkpoint. It ends on version 2, without one.
func (a *application) goesBackWithItsData() {
	t := a.m.T
	a.hasCheck = true
	a.install()
	a.hasCheckpoint = true
	a.declare(1)
	a.m.Apply()
	said := a.update(2, 0)
	harness.Says(t, said, "takes a checkpoint first: "+a.data+" (")
	same(t, "the plan's warnings", machine.PlanSection(said, "Cannot be undone"), "")
	a.m.Must(a.name, "add", "second")

	said = a.rollBack(0, "--data")
	a.is(1, "first")
	harness.SaysAll(t, said, "data goes back to today", a.rollbackCommand()+" --data-from "+newest(a.m))
	harness.Says(t, a.rollBack(0, "--data"), "has already restored")
	a.rollBack(0, "--data-from", newest(a.m))
	a.is(2, "first second")

	harness.Says(t, a.update(brokenVersion, 3), "run: "+a.rollbackCommand()+" --data")
	a.is(brokenVersion, "first second")
	a.rollBack(0, "--data")
	a.is(2, "first second")

	a.hasCheckpoint = false
	a.declare(2)
	a.m.Apply()
}

// endsOnTheVersionThatRuns makes a failed, a good and a regretted update without a checkpoint. It returns their outputs.
func (a *application) endsOnTheVersionThatRuns() (failed, good, regretted string) {
	var again []string
	if a.byUpgrade {
		again = []string{"--again"}
	}
	failed = a.update(brokenVersion, 3, again...)
	a.is(brokenVersion, "first second")
	if !a.byUpgrade {
		a.m.Holds("/etc/unrelated", "2")
	}
	good = a.update(4, 0)
	regretted = a.rollBack(3)
	a.is(4, "first second")
	for _, said := range []string{failed, regretted} {
		harness.SaysAll(a.m.T, said, "restore ", " data ", "from ")
	}
	return failed, good, regretted
}

// onBothWays runs a test with the argument version, and with golem upgrade.
func onBothWays(m *machine.Machine, build func(*machine.Machine, string) *application, test func(*testing.T, *application)) {
	rule := func(name string, byUpgrade bool) machine.Rule {
		return machine.Rule{Name: name, Test: func(t *testing.T, m *machine.Machine) {
			a := build(m, strings.ToLower(name))
			a.byUpgrade = byUpgrade
			test(t, a)
		}}
	}
	m.Rules(rule("ByVersion", false), rule("ByUpgrade", true))
}

func TestAPackageWithDbconfigGoesBackWithItsRowsOrStays(t *testing.T) {
	t.Parallel()
	m := machine.BootServers(t)
	m.StartServer("postgresql")
	m.InstallFromDebian("dbconfig-common", "dbconfig-pgsql")
	onBothWays(m, withDbconfig, func(t *testing.T, a *application) {
		a.goesBackWithItsData()
		before := len(a.dumps())
		failed, good, regretted := a.endsOnTheVersionThatRuns()
		for _, said := range []string{failed, good} {
			same(t, "the warnings and checkpoints", machine.PlanSection(said, "Cannot be undone")+machine.PlanSection(said, "Checkpoints"), "")
		}
		harness.Says(t, machine.PlanSection(regretted, "Cannot be undone"), "may be converted")
		dumps := a.dumps()
		same(t, "the number of dumps", fmt.Sprint(len(dumps)), fmt.Sprint(before+2))
		harness.Says(t, failed, dumps[len(dumps)-2])
		harness.Says(t, regretted, dumps[len(dumps)-1])

		a.hasCheck = false // nothing notices now that the old version fails
		a.declare(4)
		a.m.Apply()
		if a.byUpgrade {
			regretted = a.rollBack(0)
		} else {
			regretted = a.update(brokenVersion, 0)
		}
		harness.Says(t, regretted, dumps[len(dumps)-1])
		a.m.Has(a.name + "=3")
		harness.Says(t, a.update(5, 0), "migrated to 4 already")
		a.is(5, "first second")

		release := a.release
		a.release = func(version int) machine.Package {
			p := release(version)
			p.Files["/usr/share/dbconfig-common/data/"+dbconfigName(a.name)+"/upgrade/pgsql/6"] = "SELECT missing;\n"
			return p
		}
		said := a.update(6, 3)
		a.is(5, "first second")
		dumps = a.dumps()
		same(t, "the number of dumps after a failed migration", fmt.Sprint(len(dumps)), fmt.Sprint(before+4))
		harness.Says(t, said, dumps[len(dumps)-1])
	})
}

func TestAServiceThatMigratesSQLiteGoesBackWithItsRowsOrKeepsRunning(t *testing.T) {
	t.Parallel()
	onBothWays(machine.BootServers(t), withSQLite, func(t *testing.T, a *application) {
		a.goesBackWithItsData()
		if failed, _, _ := a.endsOnTheVersionThatRuns(); strings.Contains(failed, "fails alike") {
			t.Errorf("the report blames the host:\n%s", failed)
		}
		if a.byUpgrade {
			upgradesTheOthers(t, a)
		}
	})
}

func TestAnUpgradeThatMigratesHidesNoCrashAndIsNotSkipped(t *testing.T) {
	t.Parallel()
	a := withSQLite(machine.BootServers(t), "notes")
	a.hasCheckpoint = true
	a.install()
	a.m.Repo(a.release(2))
	a.m.Declare(patient + "apt \"notes\" {\nversion = \"2*\"\ncheckpoint = [\"/var/lib/notes\"]\n}\n")
	a.m.Apply()
	a.m.Must(a.name, "add", "second")
	a.byUpgrade = true
	a.update(21, 0)

	harness.SaysAll(t, rollBack(a.m, 1, "--data"), "upgraded apt:notes from 2 since revision 2", "golem rollback --upgrade --data", "golem rollback --data-from 2")
	harness.Says(t, a.m.Golem(1, "rollback", "--data-from", "2").Stdout, "also undoes the upgrade of apt:notes from 2") // nobody approves it
	a.is(21, "first second")

	const unit = "/lib/systemd/system/notes.service"
	crashesOnce := a.release(22)
	crashesOnce.Files[unit] = strings.Replace(crashesOnce.Files[unit], "ExecStart=/bin/sleep infinity",
		"Restart=on-failure\nExecStart=/bin/sh -c '! mkdir /run/crashed && exec sleep infinity'", 1)
	a.release = func(int) machine.Package { return crashesOnce }
	harness.SaysAll(t, a.update(22, 3), "it crashed in its new version", "golem rollback --upgrade --data")
	a.is(22, "first second")
	a.rollBack(0, "--data")
	a.is(21, "first second")
}

// hookedService runs the script /run/hook at each start. killsGolem is such a script, and ends the golem whose pid is in /run/golem-pid.
const (
	hookedService = "ExecStart=/bin/sh -c 'test ! -e /run/hook || . /run/hook; exec sleep infinity'"
	killsGolem    = "rm /run/hook; kill -9 $(cat /run/golem-pid)"
)

func TestARollbackWithDataEndsOnAVersionThatRunsWhateverTheOldOneDoes(t *testing.T) {
	t.Parallel()
	onBothWays(machine.BootServers(t), withSQLite, func(t *testing.T, a *application) {
		m, release := a.m, a.release
		a.hasCheckpoint, a.release = true, func(version int) machine.Package {
			p := release(version)
			if unit := "/lib/systemd/system/" + a.name + ".service"; version == 1 {
				p.Files[unit] = strings.Replace(p.Files[unit], "ExecStart=/bin/sleep infinity", hookedService, 1)
			}
			return p
		}
		a.install()
		a.update(2, 0)
		m.Must(a.name, "add", "second")
		if listed := m.Golem(0, "backups", "list").Stdout; strings.Contains(listed, "restores only the data") {
			t.Errorf("a checkpoint lacks its code:\n%s", listed)
		}

		m.Write("/run/hook", "sleep 1; exit 1")
		harness.Says(t, a.rollBack(3, "--data"), "The rollback failed, so golem restored the data and the code")
		a.is(2, "first second")

		m.Write("/run/hook", killsGolem)
		m.Sh("systemctl reset-failed; " + a.rollbackCommand() + " --data --auto-approve >/dev/null 2>&1 & echo $! >/run/golem-pid; wait")
		harness.Says(t, m.Golem(0, "recover").Stdout, "is finished now")
		a.is(1, "first")

		if a.byUpgrade {
			a.update(4, 0, "--no-checkpoint")
			if said := m.Golem(1, "rollback", "--upgrade").Stdout; strings.Contains(said, "add --data") { // nobody approves it
				t.Errorf("the plan promises a checkpoint:\n%s", said)
			}
		}
		m.Golem(0, "destroy", "--auto-approve", machine.Site)
	})
}

// upgradesTheOthers has another package beside one that lacks room for its checkpoint, and then beside one that cannot go back.
func upgradesTheOthers(t *testing.T, a *application) {
	m, tool := a.m, func(version string) machine.Package {
		return machine.Package{Name: "tool", Version: version, Files: map[string]string{"/usr/share/tool": version}}
	}
	m.Sh("mkdir /srv/small; mount -t tmpfs -o size=10m,mode=755 small /srv/small; mkdir /srv/small/data; head -c 6m /dev/urandom >/srv/small/data/large")
	defer m.Run("umount", "/srv/small")
	m.Repo(tool("1"))
	m.Must("apt-get", "install", "--yes", "tool")
	a.hasCheckpoint, a.data = true, "/srv/small/data"
	a.declare(4)
	m.Apply()
	pid := m.PID(a.name + ".service")
	broken := a.release(5)
	broken.Files["/usr/bin/"+a.name] = programOf(brokenVersion, broken.Files["/usr/bin/"+a.name])
	m.Repo(broken, tool("2"))
	said := m.Golem(3, "upgrade", "--auto-approve").Stdout
	t.Log(said)
	harness.SaysAll(t, said, "there is no room in /srv/small/.golem-checkpoints", "checkpoint = []", "--no-checkpoint")
	m.Has("tool=2", a.name+"=4")
	same(t, "the service's process", m.PID(a.name+".service"), pid)

	a.hasCheckpoint = false
	a.declare(4)
	m.Apply()
	m.Repo(tool("3"))
	t.Log(m.Golem(3, "upgrade", "--auto-approve").Stdout)
	a.is(5, "first second")
	m.Has("tool=2")
	m.Holds("/usr/share/tool", "2")
	m.Sh(`python3 -c 'import sqlite3; sqlite3.connect("/var/lib/` + a.name + `/notes.db").executescript("ALTER TABLE notes RENAME v5 TO v4; PRAGMA user_version = 4")'`)
	a.rollBack(0)
	a.is(4, "first second")
	m.Has("tool=2")
}
