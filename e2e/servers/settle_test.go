package servers

import (
	"cmp"
	"encoding/json"
	"fmt"
	"path"
	"reflect"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"golem/e2e/internal/machine"
	"golem/e2e/steady"
)

// A trial is one change of a server's file, which golem applies with and without a written stays_up.
type trial struct {
	name    string
	verbs   []string
	edit    edit   // of the server's text
	add     string // is added to that text
	prepare string // a shell script that runs before golem
	dropIn  string // for the server's unit
	client  string // lines of bash that run beside golem
	// needsClient marks an error that only the client causes. The early end may lose its quote.
	needsClient bool
	// dies marks a change that is built to end the server within the watch.
	dies bool
	// settles marks a change whose watch must end early.
	settles     bool
	isUnderLoad bool
}

var reload, restart, both = []string{"reload"}, []string{"restart"}, []string{"reload", "restart"}

// A trialResult has the parts of a report that must not depend on the length of the watch.
type trialResult struct {
	warnings
	Ports      []struct{ Opened, Closed []string }
	code       int
	hasSettled bool
	// output and seconds are only logged.
	output  string
	seconds float64
}

func TestTheEarlyEndMissesNothingThatTheFullWatchFails(t *testing.T) {
	steady.Servers.Only(t, "it applies a hundred changes four times")
	for _, load := range []string{"idle", "busy"} {
		for _, s := range settlingServers {
			t.Run(load+"/"+s.name, func(t *testing.T) {
				t.Parallel()
				h := startForTrials(t, s)
				if load == "busy" {
					h.Must("systemd-run", "sh", "-c", "while :; do :; done")
				}
				good := trial{name: "good", verbs: both, settles: load == "idle" && runtime.GOARCH == "amd64"}
				if s.name == "dnsmasq" { // its reload reads no settings
					good.verbs = restart
				}
				for _, c := range slices.Concat([]trial{good}, studyMistakes[s.name], ownMistakes[s.name]) {
					for _, verb := range c.verbs {
						c.isUnderLoad = load == "busy"
						c.dies = c.dies && !c.isUnderLoad // a busy host may delay the death past the watch
						t.Run(c.name+", "+verb, func(t *testing.T) { h.compareWatches(t, c, verb) })
					}
				}
			})
		}
	}
}

func startForTrials(t *testing.T, s server) serverHost {
	var m *machine.Machine
	if strings.HasPrefix(s.name, "lib") { // a module
		m = machine.HostWithArchive(t, []string{"nginx", "libnginx-mod-http-lua", "apache2", "libapache2-mod-wsgi-py3"})
	} else {
		m = machine.InstalledServersHost(t)
	}
	h := startServer(m, s, s.text)
	h.Sh(takePort + "\ncp --archive " + h.settingsDir() + " /root/settings")
	// golem flushes the journal only for units that have settled.
	h.Write("/usr/local/bin/journalctl", "#!/bin/sh\n[ \"$1\" != --sync ] || touch /root/settled\nexec /bin/journalctl \"$@\"\n")
	h.Must("chmod", "+x", "/usr/local/bin/journalctl")
	return h
}

// settingsDir returns the directory in /etc that has the server's file.
func (h serverHost) settingsDir() string { return path.Join("/etc", strings.Split(h.file, "/")[2]) }

func (h serverHost) compareWatches(t *testing.T, c trial, verb string) {
	early, full := h.try(c, verb, ""), h.try(c, verb, `stays_up = "3s"`)
	t.Logf("exit %d in %.1f s, settled: %t; in full, exit %d in %.1f s", early.code, early.seconds, early.hasSettled, full.code, full.seconds)
	if _, failures, hasFailed := strings.Cut(early.output, `"failures":`); hasFailed && early.code != 0 {
		t.Logf("%.200s", failures)
	}
	var fault string
	switch {
	case c.name == "good" && early.code != 0:
		fault = "the change fails"
	case c.settles && !early.hasSettled:
		fault = "the server does not settle"
	case full.hasSettled:
		fault = "a written stays_up ends early"
	case c.dies && full.code != 3:
		fault = "the full watch sees no death"
	case early.code != 0: // under load, even the full watch may miss a late death
	case full.code != 0 && c.isUnderLoad && !early.hasSettled:
		t.Log("both watches ran in full, and only one of them met a death")
	case full.code != 0:
		fault = "the early end misses a failure"
	case !reflect.DeepEqual(early.NotInEffect, full.NotInEffect) || !reflect.DeepEqual(early.Ports, full.Ports):
		fault = "the warnings or ports differ"
	case len(early.LoggedErrors) == 0 && len(full.LoggedErrors) > 0 && !c.needsClient:
		fault = "the early end loses a quote"
	}
	if fault != "" {
		t.Errorf("%s:\n%s\nin full:\n%s", fault, early.output, full.output)
	}
}

// try restores the server with empty logs, so that no error is an old one, and applies a trial under a policy.
func (h serverHost) try(c trial, verb, policy string) (r trialResult) {
	dropIns := "/etc/systemd/system/" + h.unit + ".service.d"
	h.Sh(fmt.Sprintf(`systemctl stop %s; rm -rf /root/settled /var/lib/golem /var/lib/postgresql/*/main/standby.signal %s %s
cp --archive /root/settings %[3]s; systemctl daemon-reload
find /var/log -name '*.log' -exec truncate -s0 {} +; journalctl --rotate --vacuum-size=1
[ ! -e /etc/h ] || chmod 644 /etc/h`, h.unit, dropIns, h.settingsDir()))
	h.restartWith(h.text)
	h.Until("the server listens", func() bool {
		return h.succeeds(`ss -lnp | grep "pid=$(systemctl show --value -p MainPID ` + h.unit + `),"`)
	})
	h.Sh(cmp.Or(c.prepare, ":"))
	unitFile := ""
	if c.dropIn != "" && verb == "reload" { // golem would ask for a restart
		h.Sh("mkdir " + dropIns)
		h.Write(dropIns+"/trial.conf", c.dropIn+"\n")
		h.Must("systemctl", "daemon-reload")
	} else if c.dropIn != "" {
		unitFile = fmt.Sprintf("file %q { content = %q }\n", dropIns+"/trial.conf", c.dropIn+"\n")
	}
	text := h.edited(c.edit) + c.add + "\n" + map[bool]string{true: ";", false: "#"}[h.name == "php-fpm"] + " changed\n"
	h.Declare(unitFile + fmt.Sprintf("policy {\n%s\nretry { max_attempts = 1 }\n}\nfile %q { content = %q }\nservice %q { %s_on = [\"/etc\"] }\n",
		policy, h.file, text, h.unit, verb))
	if c.client != "" {
		h.Write("/root/client", c.client+"\n")
		h.Must("systemd-run", "--collect", "--unit=client", "--property=Type=oneshot", "--no-block", "sh", "-c", "bash /root/client >/dev/null 2>&1; true")
		defer h.Run("systemctl", "stop", "client")
	}
	began := time.Now()
	a := h.Run("golem", "apply", "--auto-approve", "--json", machine.Site)
	r.code, r.output, r.seconds = a.Code, a.Stdout+a.Stderr, time.Since(began).Seconds()
	r.hasSettled = h.Exists("/root/settled")
	events := strings.Split(strings.TrimSpace(a.Stdout), "\n")
	if a.Code == 0 {
		h.Check(json.Unmarshal([]byte(events[len(events)-1]), &r))
	}
	return r
}
