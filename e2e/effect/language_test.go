package effect

import (
	"fmt"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

func TestPostgreSQLsRefusalIsNoticedInAnyLanguageOfItsLog(t *testing.T) {
	t.Parallel()
	m := machine.BootServers(t)
	m.Must("apt-get", "install", "--yes", "locales")
	unit, dir := machine.ServerUnit("postgresql"), "/etc/postgresql/"+machine.PostgreSQLVersion()+"/main"
	conf := dir + "/conf.d/x.conf"
	trigger := fmt.Sprintf("\nservice %q { reload_on = [%q] }\n", unit, dir)
	// speak makes a new cluster with a locale, as Debian's package does under that LANG.
	speak := func(language, encoding string) {
		m.Sh(fmt.Sprintf(`localedef -i %[1]s -f %[2]s %[1]s.%[2]s; pg_dropcluster --stop %[3]s main; rm -rf /etc/postgresql/%[3]s
pg_createcluster --locale=%[1]s.%[2]s %[3]s main -- --no-sync; systemctl start %[4]s`, language, encoding, machine.PostgreSQLVersion(), unit))
	}
	isUndone := func(policy, quote string) {
		t.Helper()
		m.Declare(policy + file(conf, "ssl_cert_file = '/etc/ssl/none.pem'\n") + trigger)
		harness.SaysAll(t, m.ApplyFails(3), "it rejects its new configuration", quote)
		if got := m.SQL("postgresql", "postgres", "SHOW ssl_cert_file"); m.Exists(conf) || got == "/etc/ssl/none.pem" {
			t.Errorf("the file stays, or the server still has its setting: %s", got)
		}
	}

	// The tree's cluster has the locale C, in which gettext writes Russian with Latin letters.
	m.Sh("localedef -i ru_RU -f UTF-8 ru_RU.UTF-8; echo \"lc_messages = 'ru_RU.UTF-8'\" >" + dir + "/conf.d/language.conf")
	m.StartServer("postgresql")
	isUndone(machine.NoWatch, "SSL")

	speak("de_DE", "UTF-8")
	isUndone("", "SSL-Konfiguration wurde nicht neu geladen")

	speak("ru_RU", "KOI8-R")
	isUndone(machine.NoWatch, "не была перезагружена")

	// A client's error names the changed file, and fails nothing. A setting that needs a restart is named. Only the log tells that of an
	// option for developers, if golem cannot log in.
	speak("fr_FR", "UTF-8")
	m.Sh("sed -i '1i local postgres all reject' " + dir + "/pg_hba.conf; systemctl restart " + unit)
	visit := fmt.Sprintf(`runuser -u postgres -- psql -d template1 -c "LOAD '%s'" || true`, conf)
	m.Declare(machine.NoWatch + file(conf, "work_mem = 8MB\nignore_invalid_pages = on\n") + trigger + fmt.Sprintf(`check "command" { run = ["sh", "-c", %q] }`, visit))
	apply(m, 3).warns("needs a restart")
	if got := m.SQL("postgresql", "template1", "SHOW work_mem"); got != "8MB" {
		t.Errorf("work_mem is %s", got)
	}

	// The reload has taken a part of the file, so its undo needs a reload, too.
	m.Destroy()
	if got := m.SQL("postgresql", "template1", "SHOW work_mem"); got != "4MB" {
		t.Errorf("after the destroy, work_mem is %s", got)
	}
	status(m).warns()
}
