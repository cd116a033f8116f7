// Package configtest runs the tests that programs have for their own configuration.
//
// table.go has the tests of the base system, and adds those of package servers. test.go finds and runs the tests, and files.go lists
// the files that a test reads and creates. Each test has a timeout, is cleaned up after, and reports a failure as one redacted line. PAM and cron
// have no test, so golem parses their files (parse.go).
package configtest

import (
	"regexp"
	"slices"
	"strings"
	"sync"

	"golem/internal/pattern"
	"golem/reconcilers/host"
	"golem/reconcilers/system/servers"
)

// A row describes one program's test.
type row struct {
	servers.ConfigTest
	// parse, if set, tests each file that matches Each, unless its name matches skip. Command then only has to exist.
	parse parser
	skip  func() *regexp.Regexp
}

// table returns the tests of the base system, followed by those of the servers.
var table = sync.OnceValue(func() []row {
	all := slices.Clone(baseSystem)
	for _, server := range servers.All() {
		for _, test := range server.Tests {
			all = append(all, row{ConfigTest: test})
		}
	}
	return all
})

var baseSystem = []row{
	// With a file's name, visudo tests only the syntax. Without one, it also tests owners and modes.
	{Name: "sudo", Command: "/usr/sbin/visudo -c -f /etc/sudoers", Reads: "/etc/sudoers /etc/sudoers.d /etc/sudo.conf"},
	{Name: "sudo", Part: "modes", Command: "/usr/sbin/visudo -c", Reads: "/etc/sudoers /etc/sudoers.d", Judge: sudoersFault, AnyExit: true},
	{Name: "pam", Each: "/etc/pam.d/*", skip: notPAMService, Command: "/etc/pam.d", parse: pamFault},
	{Name: "cron", Each: "/etc/crontab", Command: "/usr/sbin/cron", parse: crontabParser(true)},
	{Name: "cron", Each: "/etc/cron.d/*", skip: notCronFile, Command: "/usr/sbin/cron", parse: crontabParser(true)},
	{Name: "cron", Each: CrontabDir + "/*", skip: pattern.Of(`^(tmp)?\.`), Command: "/usr/sbin/cron", parse: crontabParser(false)},
	{
		Name: "ifupdown", Each: "/etc/network/interfaces", Unless: "/usr/share/ifupdown2", Command: "/sbin/ifquery --list",
		Unit: "networking.service", Reads: "/etc/network", AnyExit: true, Tolerated: pattern.Of(`(/\S+:\d+: unknown or no .*)`),
	},
	{
		Name: "netplan", Each: "/etc/netplan", Command: "/usr/sbin/netplan get", Reads: "/etc/netplan",
		Fatal: pattern.Of(`(/etc/netplan/\S+:\d+:\d+: .*|Error in network definition.*)`),
	},
	{Name: "fstab", Each: host.Fstab, Command: "/bin/findmnt --verify --verbose", Reads: host.Fstab, Judge: fstabFault, AnyExit: true},
	{
		Name: "apt", Reads: "/etc/apt", // without lists and status, apt reads only its settings and sources
		Command: "/usr/bin/apt-get indextargets --no-release-info -o Dir::Cache::pkgcache= -o Dir::Cache::srcpkgcache= " +
			"-o Dir::State::lists=/nonexistent -o Dir::State::status=/dev/null",
	},
	{
		Name: "logrotate", Each: "/etc/logrotate.conf", Command: "/usr/sbin/logrotate --debug /etc/logrotate.conf",
		Reads: "/etc/logrotate.conf /etc/logrotate.d", AnyExit: true,
		Tolerated: pattern.Of(`(?m)^(error: (?:\S+:\d+|Ignoring|skipping|found error) .*|warning: \S+:\d+ unknown option .*)`),
		Harmless:  []string{"error: "}, // the other errors are about logs, which may not exist yet
	},
}

func containsAny(text string, parts []string) bool {
	return slices.ContainsFunc(parts, func(part string) bool { return strings.Contains(text, part) })
}
