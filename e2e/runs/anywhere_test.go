package runs

import (
	"crypto/sha256"
	"encoding/pem"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
	"golem/e2e/internal/samples"
	"golem/e2e/steady"
)

// TestARunIsTheSameFromAnywhere applies the samples of every kind, downloads and a leaf that needs the inventory: in the scroll's
// directory, by --on, from a saved plan, and by the timer's command. Each way gives the same host. Outside the soak, one sample stands for all.
func TestARunIsTheSameFromAnywhere(t *testing.T) {
	t.Parallel()
	m := machine.BootPodman(t)
	all, onHost, inTree := samples.All(t), downloadLeaves(m), ""
	for _, i := range steady.First(t, len(all), 1) {
		samples.SetUp(m, all[i])
		if all[i].Needs == samples.NeedsTree {
			inTree += samples.Scroll(1, all[i])
		} else {
			onHost += samples.Scroll(1, all[i])
		}
	}
	m.Write("/usr/local/bin/ssh", "#!/bin/sh\nfor line; do :; done\ncd /root; exec sh -c \"$line\"\n")
	m.Sh("chmod +x /usr/local/bin/ssh; mkdir -p /etc/golem /srv/tree/etc; ln -s " + machine.Site + " /etc/golem/host; hostname >/srv/tree/etc/hostname")
	m.Write(machine.Site+"/golem.hosts.hcl", fmt.Sprintf("host %q { groups = [\"web\"] }\n", strings.TrimSpace(m.Must("hostname"))))
	timer := regexp.MustCompile(`(?m)^ExecStart=\S+ (.*)`).FindStringSubmatch(harness.ReadPage(t, "../../.ci/package/golem.service"))[1]
	ways := []string{
		"cd /etc/golem/host; golem apply --auto-approve",
		"cd /; golem --on @web apply --auto-approve /etc/golem/host",
		"cd /etc; golem plan --out /dev/shm/plan golem/host; cd /; golem apply /dev/shm/plan",
		"cd /; golem " + timer,
	}
	const inGroup = "scroll \"web\" {\n when = contains(host.groups, \"web\")\n file \"/etc/web\" { content = host.name }\n}\n"
	for _, place := range []struct {
		scroll string
		args   []string
	}{{onHost, nil}, {inTree, samples.TreeArgs}} {
		if place.scroll == "" {
			continue
		}
		m.Declare(place.scroll + inGroup)
		var first []string
		for _, way := range ways {
			m.Sh("set -e; " + strings.ReplaceAll(way, "; golem ", "; golem "+strings.Join(place.args, " ")+" "))
			harness.Says(t, m.Plan(place.args...), "No changes.")
			now := printWithoutTimes(m)
			if first == nil {
				first = now
			}
			if diff := harness.Difference(first, now); diff != "" {
				t.Errorf("%s gives another host:\n%s", way, diff)
			}
			m.Destroy(place.args...)
			m.Sh("rm -r /var/lib/golem") // or the next way would find the downloads in the journal
		}
	}
}

// printWithoutTimes returns the host's fingerprint without the times at which files were written and MariaDB's passwords were set.
func printWithoutTimes(m *machine.Machine) []string {
	passwordTime := regexp.MustCompile(`"password_last_changed":\d+`)
	lines := machine.WithoutTimes(m.Print())
	for i, line := range lines {
		lines[i] = passwordTime.ReplaceAllString(line, "")
	}
	return lines
}

// downloadLeaves serves a file, an archive and a package by https, and returns a leaf for each.
func downloadLeaves(m *machine.Machine) string {
	const dir = "/srv/repo/downloads"
	deb := machine.Package{Name: "downloaded"}
	m.Must("mkdir", "-p", dir)
	m.Check(deb.Build(m.Inside(dir)))
	m.Sh("cd " + dir + "; echo text >note; tar cf notes.tar note")
	server := m.LoopbackServer(http.FileServer(http.Dir(m.Inside(dir))).ServeHTTP)
	server.StartTLS()
	m.Write("/etc/ssl/certs/downloads.pem", string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})))
	var leaves strings.Builder
	for pair := range slices.Chunk([]string{`file "/opt/note"`, "note", `archive "/opt/notes"`, "notes.tar", `apt "downloaded"`, deb.File()}, 2) {
		block, file := pair[0], pair[1]
		fmt.Fprintf(&leaves, "scroll %q {\n%s {\n source = %q\n sha256 = \"%x\"\n}\n}\n", file, block, server.URL+"/"+file, sha256.Sum256([]byte(m.Read(dir+"/"+file))))
	}
	return leaves.String()
}

func TestDataThatGrowsMakesNoPlanStale(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	m.Repo(samples.Package("1.0"))
	m.Declare(`scroll "package" {
  apt "sample" {}
}
scroll "captured" {
  command "store" {
    run     = ["sh", "-c", "mkdir /var/lib/store; echo row >/var/lib/store/rows"]
    capture = true
  }
}`)
	m.Apply()
	const grow = "seq 2000 | tee -a /var/lib/sample/state >>/var/lib/store/rows"
	m.Sh(grow)
	harness.SaysAll(t, machine.KeptData(m.Plan("--destroy", "--out", "/dev/shm/plan")), "/var/lib/sample (", "/var/lib/store (")
	m.Sh(grow)
	m.Golem(0, "apply", "/dev/shm/plan")
}
