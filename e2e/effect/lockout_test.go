package effect

import (
	"fmt"
	"testing"

	"golem/e2e/internal/machine"
)

func TestLockOuts(t *testing.T) {
	t.Parallel()
	machine.Boot(t).Rules(
		machine.Rule{Name: "TheRefusalNamesTheUserAndThePath", Test: testLockOut},
		machine.Rule{Name: "ADirectoryOrADataFileCountsIfTheSettingsNameIt", Test: testNamedPaths},
		machine.Rule{Name: "AGroupAGrantARootProcessOrANewUserKeepsAccess", Test: testKeptAccess},
		machine.Rule{Name: "ANewFileThatTheReloadCannotReadIsNotInEffect", Test: testUnreadableNewFile},
	)
}

// humbleToy is toy for a server that runs as the user daemon.
func humbleToy(m *machine.Machine, name string, settings ...string) string {
	conf := toy(m, name, append(settings, "User=daemon")...)
	m.Until("the server has given up root", func() bool { return m.Run("pgrep", "-u", "daemon", "-x", "sleep").Code == 0 })
	m.T.Cleanup(func() { m.Must("systemctl", "stop", name) })
	return conf
}

func withMode(kind, path, mode string) string {
	return fmt.Sprintf("%s %q { mode = %q }", kind, path, mode)
}

func testLockOut(_ *testing.T, m *machine.Machine) {
	conf := humbleToy(m, "zones")
	const warning = "zones.service runs as the user daemon, who cannot read /etc/zones/main.conf"
	declare(m, noWatch+`ignore_checks = ["effect:zones"]`, withMode("file", conf, "0600"))
	plan(m).warns()
	declare(m, noWatch, withMode("file", conf, "0600"))
	declare(m, noWatch, fmt.Sprintf("file %q {\n%s}", conf, refused(m, warning)))
	apply(m, 0).warns()
	m.Must("runuser", "-u", "daemon", "cat", conf)
	declare(m, noWatch+`ignore_checks = ["effect:zones"]`, withMode("file", conf, "0600"))
	apply(m, 0).warns()
	declare(m, noWatch, withMode("file", conf, "0400")) // this takes nothing more
	apply(m, 0).warns()
}

func testNamedPaths(_ *testing.T, m *machine.Machine) {
	conf := humbleToy(m, "rules")
	m.Write(conf, ": /etc/rules/more/*.yml /srv/rules/users\n# /srv/rules/notes\n")
	for _, name := range []string{"/etc/rules/more/a.yml", "/etc/rules/README", "/srv/rules/users", "/srv/rules/notes"} {
		m.Write(name, "")
	}
	for _, c := range []struct{ kind, path, mode string }{
		{"directory", "/etc/rules/more", "0700"},
		{"directory", "/etc/rules/more", "0711"},
		{"file", "/srv/rules/users", "0600"},
		{"directory", "/srv/rules", "0700"},
	} {
		declare(m, noWatch, withMode(c.kind, c.path, c.mode))
		refused(m, "who cannot read "+c.path+" with")
	}
	declare(m, noWatch, withMode("file", "/etc/rules/README", "0600"), withMode("file", "/srv/rules/notes", "0600"), withMode("directory", "/srv/rules", "0711"))
	plan(m).warns()
}

func testKeptAccess(_ *testing.T, m *machine.Machine) {
	conf := humbleToy(m, "kept", "SupplementaryGroups=adm", "EnvironmentFile=-/etc/kept/env")
	m.Write("/etc/kept/env", "")
	own := func(arguments string) string { return fmt.Sprintf("file %q {\n%s\n}", conf, arguments) }
	for _, glyphs := range []string{
		own("group = \"adm\"\nmode = \"0640\""),
		own("owner = \"daemon\"\nmode = \"0400\""),
		withMode("file", "/etc/kept/env", "0600"),
		withMode("file", toy(m, "rooted"), "0600"),
		own(`mode = "0640"`) + fmt.Sprintf("\naccess %q {\nuser = \"daemon\"\nperms = \"r\"\n}", conf),
		own("owner = \"bin\"\nmode = \"0600\"") + "\n" + file("/etc/systemd/system/kept.service.d/user.conf", "[Service]\nUser=bin\n") +
			"\n" + `service "kept" { restart_on = ["/etc/systemd/system/kept.service.d"] }`,
	} {
		declare(m, shortWatch, glyphs)
		plan(m).warns()
		apply(m, 0).warns()
		m.Destroy()
	}
}

func testUnreadableNewFile(_ *testing.T, m *machine.Machine) {
	conf := humbleToy(m, "fresh")
	rules := func(mode string) {
		declare(m, shortWatch, file(conf, ": /etc/fresh/more/*.yml\n"), withMode("directory", "/etc/fresh/more", mode),
			file("/etc/fresh/more/a.yml", ""), `service "fresh" { reload_on = ["/etc/fresh"] }`)
	}
	const warning = "fresh.service has not loaded /etc/fresh/more/a.yml. It runs as the user daemon, who cannot read that file"
	rules("0700")
	apply(m, 3).warns(warning)
	failingStatus(m).warns(warning)
	rules("0755")
	apply(m, 0).warns()
	status(m).warns()
}
