package packages

import (
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
	"golem/e2e/steady"
)

func aptBlock(name string, purge bool) string {
	if purge {
		return fmt.Sprintf("apt %q {\n  purge = true\n}\n", name)
	}
	return fmt.Sprintf("apt %q {}\n", name)
}

// inCI returns the first of some packages, and all of them before a release.
func inCI[T any](all ...T) []T { return steady.Pick(steady.Packages, all[:1], all) }

func TestRealServersGoWithoutATrace(t *testing.T) {
	t.Parallel()
	for _, name := range inCI("nginx", "apache2", "git", "haproxy", "php-fpm") {
		t.Run(name, func(t *testing.T) {
			m := machine.ServerHost(t)
			found := m.Print()
			m.Declare(aptBlock(name, false))
			m.Apply()
			m.Destroy()
			m.Same("after destroy", found)
		})
	}
}

// A realDatabase is a real server, with shell lines that write a row and read it.
type realDatabase struct{ name, unit, dir, write, read string }

var realDatabases = []realDatabase{
	{"redis-server", "redis-server", "/var/lib/redis", "redis-cli set row kept", "redis-cli get row"},
	{
		"postgresql", "postgresql@*", "/var/lib/postgresql",
		`cd /; runuser -u postgres -- psql -c "create table t (v text); insert into t values ('kept')"`, `cd /; runuser -u postgres -- psql -Atc 'select v from t'`,
	},
	{"mariadb-server", "mariadb", "/var/lib/mysql", `mariadb -e "create database d; create table d.t (v text); insert into d.t values ('kept')"`, `mariadb -Ne 'select v from d.t'`},
}

func hasRow(m *machine.Machine, db realDatabase, when string) {
	m.T.Helper()
	m.Until("the row is there "+when, func() bool { return strings.TrimSpace(m.Run("sh", "-c", db.read).Stdout) == "kept" })
}

func TestARowSurvivesItsRealDatabase(t *testing.T) {
	t.Parallel()
	for _, db := range inCI(realDatabases...) {
		t.Run(db.name, func(t *testing.T) {
			m := machine.ServerHost(t)
			found := m.Print()
			m.Declare(aptBlock(db.name, false))
			m.Apply()
			m.Until("the row is written", func() bool { return m.Run("sh", "-c", db.write).Code == 0 })
			said := m.Destroy().Stdout
			harness.Says(t, said, db.dir)
			harness.Says(t, said, "purge = true")

			m.Declare(aptBlock(db.name, true))
			m.Apply()
			hasRow(m, db, "after a new apply")
			m.Destroy()
			m.Same("after a purge", found)

			m.Must("useradd", "--system", "takes-the-number")
			m.Apply()
			units := strings.Fields(m.Must("sh", "-c", "systemctl list-units --plain --no-legend '"+db.unit+".service' | cut -d' ' -f1"))
			m.Must(append([]string{"systemctl", "stop"}, units...)...)
			m.Must("rm", "-r", db.dir)
			m.Golem(0, "backups", "restore", m.BackupOf(db.dir))
			m.Must(append([]string{"systemctl", "start"}, units...)...)
			hasRow(m, db, "after a restore")
		})
	}
}

// unnamed returns the lines of a fingerprint whose paths a text does not name, by themselves or by a directory above them.
func unnamed(lines []string, text string) []string {
	words := strings.FieldsFunc(text, func(r rune) bool { return strings.ContainsRune(" \n,;:()", r) })
	var all []string
	for _, line := range lines {
		fields := strings.Fields(line)
		named := false
		if path.IsAbs(strings.Trim(fields[0], `"`)) {
			for at := strings.Trim(fields[0], `"`); at != "/" && !named; at = path.Dir(at) {
				named = slices.Contains(words, at)
			}
		}
		if !named {
			all = append(all, line)
		}
	}
	return all
}

// Each package is applied and destroyed alone. Only one whose data stayed is then purged with purge = true.
func TestCommonPackagesComeBackExactly(t *testing.T) {
	steady.Packages.Only(t, "it takes a quarter of an hour")
	var ran, exact, purged atomic.Int64
	t.Cleanup(func() {
		t.Logf("%d of %d packages came back exactly, %d of them with purge = true", exact.Load(), ran.Load(), purged.Load())
		if ran.Load()-exact.Load() > 5 {
			t.Error("more than five did not")
		}
	})
	for _, name := range machine.CommonPackages {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			ran.Add(1)
			m := machine.ServerHost(t)
			m.Must("usermod", "--password", "$y$known-to-nobody", "root") // without one, sudo refuses to go
			found := m.Print()
			m.Declare(aptBlock(name, false))
			m.Apply()
			plan := m.Plan("--destroy", "--verbose")
			report := m.Destroy().Stdout
			diff := harness.Difference(found, m.Print())
			if diff == "" && (strings.Contains(plan, "stays, because") || strings.Contains(report, "\nleft ") || strings.Contains(report, "Data that stays")) {
				t.Errorf("nothing stays, and golem says that something does:\n%s", report)
			}
			hasData := diff != "" && strings.Contains(report, "Data that stays")
			if hasData {
				t.Logf("data stayed: %q", regexp.MustCompile(`Data that stays \S+`).FindAllString(strings.Join(strings.Fields(report), " "), -1))
				if !strings.Contains(plan, "Data that stays") {
					harness.Says(t, plan, "as it stops, that directory stays")
				}
				m.Declare(aptBlock(name, true))
				m.Apply()
				plan = m.Plan("--destroy")
				m.Destroy()
				diff = harness.Difference(found, m.Print())
			}
			if diff != "" {
				t.Logf("not exact:\n%s", diff)
				if lines := unnamed(slices.Concat(harness.Without(found, m.Print()), harness.Without(m.Print(), found)), plan); len(lines) > 0 {
					t.Errorf("the plan did not name %d things that stay:\n%s", len(lines), plan)
				}
				return
			}
			if exact.Add(1); hasData {
				purged.Add(1)
			}
		})
	}
}

func TestARealDependencyStaysForAScriptOrADropIn(t *testing.T) {
	steady.Packages.Only(t, "it needs Debian's packages")
	for _, c := range []struct{ declared, later, stays, reason string }{
		{"iotop", `printf '#!/bin/sh\npython3 r.py\n' >/etc/cron.daily/report`, "python3", "/etc/cron.daily/report runs /usr/bin/python3"},
		{"rsyslog", "apt-get -y install nginx", "logrotate", "/etc/logrotate.d/nginx configures it"},
	} {
		t.Run(c.declared, func(t *testing.T) {
			m := machine.ServerHost(t)
			m.Declare(aptBlock(c.declared, false))
			m.Apply()
			m.Sh(c.later)
			harness.Says(t, m.Destroy().Stdout, c.reason)
			harness.Says(t, m.Must("apt-mark", "showauto", c.stays), c.stays)
			m.Must(c.stays, "--version")
		})
	}
}

func TestRealEditedFilesThatAPurgeTakesAreNotSaidToStay(t *testing.T) {
	steady.Packages.Only(t, "it needs Debian's packages")
	for name, file := range map[string]string{"ufw": "/etc/ufw/user.rules", "locales": "/etc/locale.gen"} {
		m := machine.ServerHost(t)
		m.Declare(aptBlock(name, false))
		m.Apply()
		edited := m.Sh("echo '# mine' >>" + file + "; cat " + file)
		saysNot(t, m.Destroy().Stdout, "may stay")
		m.BackedUp(file, edited)
	}
}
