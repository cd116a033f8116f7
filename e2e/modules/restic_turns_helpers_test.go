package modules

import (
	"fmt"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// A gate holds a program at a point that the test chooses. `gate NAME` waits while /run/gates/NAME exists.
const gateScript = `#!/bin/sh
test -e /run/gates/$1 || exit 0
touch /run/gates/$1.reached
while test -e /run/gates/$1; do sleep 0.1; done
`

// gatedRestic has a gate before each upload, and one after that of a first pass. golem 1.3 has only the upload "stopped".
const gatedRestic = `#!/bin/sh
case "$*" in
backup*--tag=first-pass*) gate first; /usr/bin/restic "$@" || exit; exec gate between ;;
backup*) gate stopped ;;
esac
exec /usr/bin/restic "$@"
`

// mailUnit has the file "running" among its data for as long as it runs.
const mailUnit = `[Service]
ExecStartPre=/usr/bin/touch /srv/mail/running
ExecStart=/bin/sleep infinity
ExecStopPost=/bin/rm -f /srv/mail/running
ExecStopPost=/usr/local/bin/gate stopping
[Unit]
StartLimitIntervalSec=0
[Install]
WantedBy=multi-user.target
`

const mailLeaf = `scroll "mail" {
  dataset "mail" {
    paths = ["/srv/mail"]
    stop  = ["mail"]
  }
  service "mail" {
    state   = "running"
    enabled = true
  }
}
`

// A mailHost has a service that stops for its backup, and gates in restic.
type mailHost struct {
	*machine.Machine
	jobs int
}

func bootMailHost(t *testing.T, leaves string, inputs ...string) *mailHost {
	t.Helper()
	m := &mailHost{Machine: bootWithStore(t, t.TempDir())}
	m.installGates()
	m.Sh("mkdir /srv/mail; echo saved >/srv/mail/letter")
	m.Unit("mail.service", mailUnit)
	m.declare(leaves, inputs...)
	m.Apply()
	return m
}

func (m *mailHost) installGates() {
	m.T.Helper()
	m.Write("/usr/local/bin/gate", gateScript)
	m.Write("/usr/local/bin/restic", gatedRestic)
	m.Sh("chmod +x /usr/local/bin/gate /usr/local/bin/restic")
}

// declare declares the mail, some more leaves, and the backup.
func (m *mailHost) declare(leaves string, inputs ...string) {
	m.T.Helper()
	declareWithBackup(m.Machine, mailLeaf+leaves, inputs...)
}

func (m *mailHost) closeGate(name string) {
	m.T.Helper()
	m.Sh("mkdir -p /run/gates; rm -f /run/gates/" + name + ".reached; touch /run/gates/" + name)
}

func (m *mailHost) awaitGate(name string) {
	m.T.Helper()
	m.Until("a program reaches the gate "+name, func() bool { return m.Exists("/run/gates/" + name + ".reached") })
}

func (m *mailHost) openGate(name string) {
	m.T.Helper()
	m.Must("rm", "/run/gates/"+name)
}

// A background is a command that runs beside the test, outside any service.
type background struct {
	m    *mailHost
	name string
	log  string
}

// begin starts a shell command. Its output and exit code outlast a reboot.
func (m *mailHost) begin(command string) *background {
	m.T.Helper()
	m.jobs++
	b := &background{m, command, fmt.Sprintf("/var/log/background-%d", m.jobs)}
	m.Write(b.log, "")
	m.Sh(fmt.Sprintf("(%s >%s 2>&1 && code=0 || code=$?; echo $code >%[2]s.new; mv %[2]s.new %[2]s.code) </dev/null >/dev/null 2>&1 &", command, b.log))
	return b
}

// beginAt starts a command, and returns when it has reached a gate.
func (m *mailHost) beginAt(gate, command string) *background {
	m.T.Helper()
	m.closeGate(gate)
	b := m.begin(command)
	m.Until(command+" reaches the gate "+gate, func() bool { return m.Exists("/run/gates/"+gate+".reached") || b.hasEnded() })
	if b.hasEnded() {
		m.T.Fatalf("%s has ended before the gate %s:\n%s", command, gate, b.said())
	}
	return b
}

func (b *background) hasEnded() bool { return b.m.Exists(b.log + ".code") }

func (b *background) said() string { return oneLine(b.m.Read(b.log)) }

// waits wants the command to say a text, and to go on running.
func (b *background) waits(text string) {
	b.m.T.Helper()
	b.m.Until(b.name+" says "+text, func() bool { return strings.Contains(b.said(), text) || b.hasEnded() })
	if b.hasEnded() {
		b.m.T.Fatalf("%s has not waited with %q:\n%s", b.name, text, b.said())
	}
}

// ends wants an exit code and some texts.
func (b *background) ends(code int, texts ...string) {
	b.m.T.Helper()
	b.m.Until(b.name+" ends", b.hasEnded)
	if got := strings.TrimSpace(b.m.Read(b.log + ".code")); got != fmt.Sprint(code) {
		b.m.T.Fatalf("%s: exit %s, want %d:\n%s", b.name, got, code, b.m.Read(b.log))
	}
	harness.SaysAll(b.m.T, b.said(), texts...)
	b.m.T.Logf("%s:\n%s", b.name, b.m.Read(b.log))
}

// isSound wants the service to run, and no whole snapshot to have the files of the running service.
func (m *mailHost) isSound() {
	m.T.Helper()
	m.Is("mail.service active")
	if found := m.Must("golem-restic", "restic", "find", "--tag", "whole", "/srv/mail/*"); strings.Contains(found, "running") || !strings.Contains(found, "letter") {
		m.T.Errorf("a whole snapshot has files of the running service, or none has the letter:\n%s", found)
	}
}

// motd is a leaf that changes a file, and then passes the gate "run".
func motd(text string) string {
	return fmt.Sprintf(`scroll "motd" {
  file "/etc/motd" { content = %q }
  command "gate" {
    run          = ["gate", "run"]
    triggered_by = ["file:/etc/motd"]
  }
}
`, text)
}

const applySite = "golem apply --auto-approve " + machine.Site
