package e2e

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

// bystanders are somebody's container, network and volume, with which golem has nothing to
// do, and a directory that a container of golem's reads.
func (m *machine) bystanders() {
	m.t.Helper()
	m.sh(`mkdir -p /srv/conf /etc/containers/networks
podman network create hand >/dev/null
podman volume create hand >/dev/null
podman run --detach --name hand --network hand --volume hand:/data ` + podImage + ` serve 80 by-hand >/dev/null`)
}

// answers is what a port of the machine says, once something listens there: an undo does not wait for a container that it starts.
func (m *machine) answers(port int) string {
	m.t.Helper()
	var said string
	m.until(fmt.Sprintf("port %d answers", port), func() bool {
		r := m.run("bash", "-c", fmt.Sprintf("cat </dev/tcp/127.0.0.1/%d", port))
		said = strings.TrimSpace(r.stdout)
		return r.code == 0
	})
	return said
}

// webContainer is a scroll of a network and a container that serves a text.
func webContainer(text, more string) string {
	return fmt.Sprintf(`
network "lan" {
  subnet = "10.77.0.0/24"
}
container "web" {
  image    = "%s"
  command  = ["serve", "80", "%s"]
  env      = { WORD = "a b%%c $HOME" }
  ports    = ["127.0.0.1:8080:80/tcp"]
  networks = ["lan"]
  mounts   = [{ source = "/srv/conf", target = "/conf", read_only = true }, { volume = "hand", target = "/hand" }]
  restart  = "always"
%s}
`, podImage, text, more)
}

// TestContainersOfPodman has rules about containers hold on one host with a real podman. Each gives back what podman had. What
// needs no real engine to be seen, apply's tests show over fake ones.
func TestContainersOfPodman(t *testing.T) {
	t.Parallel()
	m := bootPodman(t)
	comesUp := m.exists("/usr/lib/systemd/system/podman-restart.service")
	if comesUp {
		m.must("systemctl", "enable", "--now", "podman-restart.service")
	}
	m.bystanders()
	m.sh(`podman volume create site-data >/dev/null
tar -C /srv/repo/pod -cf - pod | podman import --quiet --change 'ENTRYPOINT ["/pod"]' --message pulled - localhost/pulled:1
podman save --quiet --format oci-archive --output /srv/pulled.tar localhost/pulled:1
podman save --quiet --format docker-archive --output /srv/site.tar localhost/pulled:1
podman rmi localhost/pulled:1`)
	s := newSaboteur(m, "podman")
	found := m.print()
	for _, rule := range []struct {
		name  string
		holds func(m *machine)
	}{
		{"FoundIsAdoptedAndGivenBack", foundContainerIsAdopted},
		{"NetworkWithSomebodysContainersStays", networkWithOthersStays},
		{"ExampleSettlesAndComesBack", containerExampleComesBack},
		{"StopThatWasCutShortIsFinished", cutStopIsFinished},
		{"HalfMadeIsRemovedUnlessItWasFound", halfMadeContainerGoes},
		{"HalfRemovedIsMadeAnew", halfRemovedContainerIsMadeAnew},
		{"EveryKillIsSurvived", containersSurviveEveryKill},
	} {
		t.Run(rule.name, func(t *testing.T) {
			own := *m
			own.t = t
			rule.holds(&own)
			own.samePods("after it", found)
		})
	}

	m.declare(webContainer("one", ""))
	says(t, m.apply().stdout, "+ container:web create made from "+podImage+" and started: serve 80 one; what is in /srv/conf and the volume hand stays")
	if said := m.answers(8080); said != "one" {
		t.Errorf("it says %q", said)
	}
	saysAll(t, m.must("podman", "inspect", "web"), `"WORD=a b%c $HOME"`, `"golem.key": "container:web"`, `"golem.cid": "`)
	m.settled()
	m.recordedEngine("podman")

	// What somebody does to it by hand is drift.
	for _, act := range []struct {
		does  string
		drift []string
	}{
		{"podman stop web; podman rename web other", []string{"it was renamed other; it gets its name back; it is not running; golem starts it"}},
		{"podman pause web", []string{"it is paused; resumed"}},
		// podman takes the containers on it along.
		{"podman network rm --force lan", []string{"container:web repair removed by hand; made from", "network:lan repair removed by hand; 10.77.0.0/24"}},
	} {
		m.sh(act.does + " >/dev/null")
		saysAll(t, m.apply().stdout, act.drift...)
		if said := m.answers(8080); said != "one" {
			t.Errorf("after %s, it says %q", act.does, said)
		}
	}

	// What fails loses nothing, and leaves nothing: the image that was pulled for it goes, too.
	id := m.must("podman", "inspect", "--format", "{{.ID}}", "web")
	m.declare("policy {\n  retry {\n    max_attempts = 1\n  }\n}\n" + strings.NewReplacer(podImage, "oci-archive:/srv/pulled.tar",
		`"serve", "80", "two"`, `"end", "7"`, `"always"`, `"no"`, `"a b%c $HOME"`, `sensitive("hush hush")`).Replace(webContainer("two", "")))
	ended := m.golem(3, "apply", "--auto-approve", site).stdout
	saysAll(t, ended, "start the container web: it ended at once, with exit code 7", "the last thing it says", "WORD=(sensitive value)")
	if now := m.must("podman", "inspect", "--format", "{{.ID}}", "web"); now != id || m.answers(8080) != "one" || strings.Contains(m.read(podmanImages), "localhost/pulled") {
		t.Error("the old container was not given its place back, or the image is still there")
	}

	// A change makes a new one, and says what that loses. If golem dies in it, recovery gives back what was there.
	m.declare(webContainer("two", ""))
	was := m.pods()
	i := drawn(t, 10, 1)[0]
	struck := s.at(1+i/2, []string{killedAtStart, killedAtEnd}[i%2], func() { m.run("golem", "apply", "--auto-approve", site) })
	m.golem(0, "recover")
	if diff := difference(was, m.pods()); struck == "" || diff != "" {
		t.Errorf("after a kill at %q, podman has not what it had:\n%s", struck, diff)
	}
	saysAll(t, m.apply().stdout, "~ container:web change a new container replaces the old one (command", "cannot be undone: its writable layer is lost")

	// It comes up again with the host.
	m.reboot()
	if !comesUp {
		says(t, m.apply().stdout, "it is not running; golem starts it; it does not start with the host: this podman has no podman-restart.service")
	}
	deadline := time.Now().Add(patience)
	for m.run("bash", "-c", "cat </dev/tcp/127.0.0.1/8080").stdout != "two\n" && time.Now().Before(deadline) {
		time.Sleep(100 * time.Millisecond)
	}
	m.settled()

	m.must("podman", "start", "hand") // which nobody asked to come up again
	saysAll(t, m.plan("--destroy"), "- container:web remove golem created it; it is stopped first; what is in /srv/conf and the volume hand stays", "cannot be undone: its writable layer is lost")
	s.at(1, killedMidway, func() { m.run("golem", "destroy", "--auto-approve", "--name", "web") })
	m.golem(0, "recover")
	m.destroyed()
	m.same("after destroy", found)
}

func foundContainerIsAdopted(m *machine) {
	t := m.t
	m.sh("podman run --detach --name old --publish 127.0.0.1:8080:80 --env A=1 " + podImage + " serve 80 found >/dev/null")
	found := m.pods()
	image := "  image = \"" + podImage + "\"\n"
	m.declare("container \"old\" {\n" + image + "}\n")
	saysAll(t, m.golem(1, "apply", "--auto-approve", site).stderr, "a container old that golem did not make", "adopt = true", "main.hcl line 2")

	// A scan finds it, and all else that somebody made.
	scan := m.golem(0, "adopt", "--scan").stdout
	saysAll(t, scan, `container "old" {`, `container "hand" {`, `network "hand" {`, "# made by hand, of ")
	if strings.Contains(scan, `file "/etc/containers/networks`) {
		t.Errorf("the scan proposes a network's file: %s", scan)
	}

	// As golem would declare it, it stays, and so does a network; an adopt block lets it, too.
	yours := m.golem(0, "adopt", "--print-only", "network", "hand").stdout + "adopt { key = \"network:hand\" }\n"
	m.declare(yours + m.golem(0, "adopt", "--print-only", "container", "old").stdout)
	says(t, m.plan(), "adopted as it was found; already correct")
	m.declare(yours + "adopt { key = \"container:old\" }\ncontainer \"old\" {\n" + image + "}\n")
	saysAll(t, m.apply().stdout, "network:hand", "adopted: already correct", "adopted as it was found; already correct", "Adopted: 2 existing glyphs.")

	// A change keeps it beside.
	m.declare("container \"old\" {\n  adopt   = true\n" + image + "  command = [\"serve\", \"80\", \"mine\"]\n  ports   = [\"127.0.0.1:8080:80\"]\n}\n")
	says(t, m.apply().stdout, "it is stopped and kept as old.found")
	if said := m.answers(8080); said != "mine" {
		t.Errorf("it says %q", said)
	}
	says(t, m.destroy().stdout, "golem's container is removed, and old.found gets its name back and is started")
	if said := m.answers(8080); said != "found" {
		t.Errorf("given back, it says %q", said)
	}
	m.samePods("given back", found)

	// Who has a port is told by the host, and who starts with it by podman: it cannot make way, unless podman can change that.
	m.declare("container \"p\" {\n" + image + "  ports = [\"8080:80\"]\n}\n")
	says(t, m.golem(1, "plan", site).stderr, "port 8080/tcp of the host is in use. See who listens there with: ss -lntup")
	m.sh("podman rm --force old >/dev/null; podman create --name boots --restart always " + podImage + " serve 80 boots >/dev/null")
	m.declare("container \"boots\" {\n  adopt   = true\n" + image + "  command = [\"serve\", \"80\", \"mine\"]\n}\n")
	if treeRecipe.suite == "trixie" {
		says(t, m.plan(), "kept as boots.found")
	} else {
		says(t, m.golem(1, "plan", site).stderr, "podman starts it with the host (restart = always)")
	}
	m.must("podman", "rm", "boots")
}

func networkWithOthersStays(m *machine) {
	t := m.t
	lan := func(subnet string) string {
		return fmt.Sprintf("network \"lan\" {\n  subnet = %q\n}\ncontainer \"own\" {\n  image    = %q\n  networks = [\"lan\"]\n}\n", subnet, podImage)
	}
	m.declare(lan("10.77.0.0/24"))
	m.apply()
	m.declare(lan("10.78.0.0/24"))
	if treeRecipe.suite == "bullseye" { // with podman 3
		saysAll(t, m.golem(1, "plan", site).stderr, "takes no container off one for good", "Remove its containers from the scroll first")
		m.declare("network \"lan\" {\n  subnet = \"10.77.0.0/24\"\n}\n")
		m.apply()
		m.declare(lan("10.78.0.0/24"))
		m.apply()
	} else {
		says(t, m.apply().stdout, "~ network:lan change golem removes it and creates it again, because a network cannot be changed: 10.78.0.0/24; the container own is cut off from it and put on the new one")
	}
	if ip := m.must("podman", "inspect", "--format", "{{.NetworkSettings.Networks.lan.IPAddress}}", "own"); !strings.HasPrefix(ip, "10.78.0.") {
		t.Errorf("it is at %s", ip)
	}
	m.must("podman", "network", "connect", "lan", "hand")
	m.declare(lan("10.79.0.0/24"))
	says(t, m.golem(1, "plan", site).stderr, "golem did not make the container hand on it")
	m.declare("")
	saysAll(t, m.apply().stdout, "· network:lan forget left as it is: the container hand is on it, and golem did not create that", "- container:own remove")
	m.sh("podman network disconnect lan hand; podman network rm lan")

	// What podman and the host say is told before anything is touched.
	m.must("ip", "address", "add", "10.97.3.1/24", "dev", "lo")
	wants := []string{"The host's interface lo has the address 10.97.3.1/24, and 10.97.0.0/16 overlaps with its subnet"}
	text := "network \"n\" {\n  subnet = \"10.97.0.0/16\"\n}\n"
	if treeRecipe.suite != "bullseye" { // podman 3 says only itself which it has
		text += "network \"o\" {\n  driver = \"nosuch\"\n}\n"
		wants = append(wants, "Podman has no driver \"nosuch\" here; it has bridge")
	}
	m.declare(text)
	saysAll(t, m.golem(1, "plan", site).stderr, wants...)
	m.must("ip", "address", "del", "10.97.3.1/24", "dev", "lo")
}

// containerExampleComesBack has an image from an archive, which takes its name from another one, and a password.
func containerExampleComesBack(m *machine) {
	t := m.t
	const archive = "docker-archive:/srv/site.tar"
	m.sh("tar -C /srv/repo/pod -cf - pod | podman import --quiet --message other - localhost/pulled:1")
	found := m.pods()
	args := []string{m.example("container"), "--var", "image=" + archive, "--var", "password=hush hush"}
	said := m.golem(0, append([]string{"apply", "--auto-approve"}, args...)...).stdout
	saysAll(t, said, "+ container:site create made from "+archive+", which is pulled first, and started", "the old image localhost/pulled:1 is kept as localhost/pulled:1.found", "+ network:site create 10.89.7.0/24")
	says(t, m.golem(0, append([]string{"plan"}, args...)...).stdout, "No changes.")
	id, made, _ := strings.Cut(m.must("podman", "inspect", "--format", "{{.Image}} {{.Config.Env}}\n{{.Config.CreateCommand}}", "site"), " ")
	if env, command, _ := strings.Cut(made, "\n"); !strings.Contains(env, "PASSWORD=hush hush") || strings.Contains(said+command, "hush hush") {
		t.Errorf("the password is not in the environment, or shown:\n%s%s", said, made)
	}
	m.must("podman", "tag", id, "localhost/mine:1")
	says(t, m.golem(0, append([]string{"plan", "--destroy"}, args...)...).stdout, "podman:"+archive+" left as it is: somebody gave it another name: it is called localhost/mine:1 and localhost/pulled:1")
	m.must("podman", "rmi", "localhost/mine:1")
	says(t, m.golem(0, "destroy", "--auto-approve", "--name", "container").stdout, "Images golem pulled - podman:"+archive+" removed: nothing needs it any more; localhost/pulled:1.found gets its name back")
	m.samePods("after destroy", found)
	m.must("podman", "rmi", "localhost/pulled:1")
	m.must("rm", "-r", args[0])
}
