package containers

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
	"golem/e2e/steady"
)

// bystanders are somebody's container, network and volume, with which golem has nothing to
// do, and a directory that a container of golem's reads.
func bystanders(m *machine.Machine) {
	m.T.Helper()
	m.Sh(`mkdir -p /srv/conf /etc/containers/networks
podman network create hand >/dev/null
podman volume create hand >/dev/null
podman run --detach --name hand --network hand --volume hand:/data ` + machine.PodImage + ` serve 80 by-hand >/dev/null`)
}

// answers is what a port of the machine says, once something listens there: an undo does not wait for a container that it starts.
func answers(m *machine.Machine, port int) string {
	m.T.Helper()
	var said string
	m.Until(fmt.Sprintf("port %d answers", port), func() bool {
		r := m.Run("bash", "-c", fmt.Sprintf("cat </dev/tcp/127.0.0.1/%d", port))
		said = strings.TrimSpace(r.Stdout)
		return r.Code == 0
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
`, machine.PodImage, text, more)
}

// TestContainersOfPodman has rules about containers hold on one host with a real podman. Each gives back what podman had. What
// needs no real engine to be seen, apply's tests show over fake ones.
func TestContainersOfPodman(t *testing.T) {
	t.Parallel()
	m := machine.BootPodman(t)
	comesUp := m.Exists("/usr/lib/systemd/system/podman-restart.service")
	if comesUp {
		m.Must("systemctl", "enable", "--now", "podman-restart.service")
	}
	bystanders(m)
	m.Sh(`podman volume create site-data >/dev/null
tar -C /srv/repo/pod -cf - pod | podman import --quiet --change 'ENTRYPOINT ["/pod"]' --message pulled - localhost/pulled:1
podman save --quiet --format oci-archive --output /srv/pulled.tar localhost/pulled:1
podman save --quiet --format docker-archive --output /srv/site.tar localhost/pulled:1
podman rmi localhost/pulled:1`)
	s := machine.NewSaboteur(m, "podman")
	found := m.Print()
	for _, rule := range []struct {
		name  string
		holds func(m *machine.Machine)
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
			own.T = t
			rule.holds(&own)
			own.SamePods("after it", found)
		})
	}

	m.Declare(webContainer("one", ""))
	harness.Says(t, m.Apply().Stdout, "+ container:web create made from "+machine.PodImage+" and started: serve 80 one; what is in /srv/conf and the volume hand stays")
	if said := answers(m, 8080); said != "one" {
		t.Errorf("it says %q", said)
	}
	harness.SaysAll(t, m.Must("podman", "inspect", "web"), `"WORD=a b%c $HOME"`, `"golem.key": "container:web"`, `"golem.cid": "`)
	m.Settled()
	m.RecordedEngine("podman")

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
		m.Sh(act.does + " >/dev/null")
		harness.SaysAll(t, m.Apply().Stdout, act.drift...)
		if said := answers(m, 8080); said != "one" {
			t.Errorf("after %s, it says %q", act.does, said)
		}
	}

	// What fails loses nothing, and leaves nothing: the image that was pulled for it goes, too.
	id := m.Must("podman", "inspect", "--format", "{{.ID}}", "web")
	m.Declare("policy {\n  retry {\n    max_attempts = 1\n  }\n}\n" + strings.NewReplacer(machine.PodImage, "oci-archive:/srv/pulled.tar",
		`"serve", "80", "two"`, `"end", "7"`, `"always"`, `"no"`, `"a b%c $HOME"`, `sensitive("hush hush")`).Replace(webContainer("two", "")))
	ended := m.Golem(3, "apply", "--auto-approve", machine.Site).Stdout
	harness.SaysAll(t, ended, "start the container web: it ended at once, with exit code 7", "the last thing it says", "WORD=(sensitive value)")
	if now := m.Must("podman", "inspect", "--format", "{{.ID}}", "web"); now != id || answers(m, 8080) != "one" || strings.Contains(m.Read(machine.PodmanImages), "localhost/pulled") {
		t.Error("the old container was not given its place back, or the image is still there")
	}

	// A change makes a new one, and says what that loses. If golem dies in it, recovery gives back what was there.
	m.Declare(webContainer("two", ""))
	was := m.Pods()
	i := steady.Some(t, 10, 1)[0]
	struck := s.At(1+i/2, []string{machine.KilledAtStart, machine.KilledAtEnd}[i%2], func() { m.Run("golem", "apply", "--auto-approve", machine.Site) })
	m.Golem(0, "recover")
	if diff := harness.Difference(was, m.Pods()); struck == "" || diff != "" {
		t.Errorf("after a kill at %q, podman has not what it had:\n%s", struck, diff)
	}
	harness.SaysAll(t, m.Apply().Stdout, "~ container:web change a new container replaces the old one (command", "Cannot be undone container:web its writable layer is lost")

	// It comes up again with the host.
	m.Reboot()
	if !comesUp {
		harness.Says(t, m.Apply().Stdout, "it is not running; golem starts it; it does not start with the host: this podman has no podman-restart.service")
	}
	deadline := time.Now().Add(harness.Patience)
	for m.Run("bash", "-c", "cat </dev/tcp/127.0.0.1/8080").Stdout != "two\n" && time.Now().Before(deadline) {
		time.Sleep(100 * time.Millisecond)
	}
	m.Settled()

	m.Must("podman", "start", "hand") // which nobody asked to come up again
	harness.SaysAll(t, m.Plan("--destroy"), "- container:web remove golem created it; it is stopped first; what is in /srv/conf and the volume hand stays", "Cannot be undone container:web its writable layer is lost")
	s.At(1, machine.KilledMidway, func() { m.Run("golem", "destroy", "--auto-approve", "--name", "web") })
	m.Golem(0, "recover")
	m.Destroyed()
	m.Same("after destroy", found)
}

func foundContainerIsAdopted(m *machine.Machine) {
	t := m.T
	m.Sh("podman run --detach --name old --publish 127.0.0.1:8080:80 --env A=1 " + machine.PodImage + " serve 80 found >/dev/null")
	found := m.Pods()
	image := "  image = \"" + machine.PodImage + "\"\n"
	m.Declare("container \"old\" {\n" + image + "}\n")
	harness.SaysAll(t, m.Golem(1, "apply", "--auto-approve", machine.Site).Stderr, "a container old that golem did not make", "adopt = true", "main.hcl line 2")

	// A scan finds it, and all else that somebody made.
	scan := m.Golem(0, "adopt", "--scan").Stdout
	harness.SaysAll(t, scan, `container "old" {`, `container "hand" {`, `network "hand" {`, "# made by hand, of ")
	if strings.Contains(scan, `file "/etc/containers/networks`) {
		t.Errorf("the scan proposes a network's file: %s", scan)
	}

	// As golem would declare it, it stays, and so does a network; an adopt block lets it, too.
	yours := m.Golem(0, "adopt", "--print-only", "network", "hand").Stdout + "adopt { key = \"network:hand\" }\n"
	m.Declare(yours + m.Golem(0, "adopt", "--print-only", "container", "old").Stdout)
	harness.Says(t, m.Plan(), "adopted as it was found; already correct")
	m.Declare(yours + "adopt { key = \"container:old\" }\ncontainer \"old\" {\n" + image + "}\n")
	harness.SaysAll(t, m.Apply().Stdout, "network:hand", "adopted: already correct", "adopted as it was found; already correct", "Adopted: 2 existing glyphs.")

	// A change keeps it beside.
	m.Declare("container \"old\" {\n  adopt   = true\n" + image + "  command = [\"serve\", \"80\", \"mine\"]\n  ports   = [\"127.0.0.1:8080:80\"]\n}\n")
	harness.Says(t, m.Apply().Stdout, "it is stopped and kept as old.found")
	if said := answers(m, 8080); said != "mine" {
		t.Errorf("it says %q", said)
	}
	harness.Says(t, m.Destroy().Stdout, "golem's container is removed, and old.found gets its name back and is started")
	if said := answers(m, 8080); said != "found" {
		t.Errorf("given back, it says %q", said)
	}
	m.SamePods("given back", found)

	// Who has a port is told by the host, and who starts with it by podman: it cannot make way, unless podman can change that.
	m.Declare("container \"p\" {\n" + image + "  ports = [\"8080:80\"]\n}\n")
	harness.Says(t, m.Golem(1, "plan", machine.Site).Stderr, "port 8080/tcp of the host is in use by conmon. See who listens there with: ss -lntup")
	m.Sh("podman rm --force old >/dev/null; podman create --name boots --restart always " + machine.PodImage + " serve 80 boots >/dev/null")
	m.Declare("container \"boots\" {\n  adopt   = true\n" + image + "  command = [\"serve\", \"80\", \"mine\"]\n}\n")
	if machine.IsDebian13OrNewer {
		harness.Says(t, m.Plan(), "kept as boots.found")
	} else {
		harness.Says(t, m.Golem(1, "plan", machine.Site).Stderr, "podman starts it with the host (restart = always)")
	}
	m.Must("podman", "rm", "boots")
}

func networkWithOthersStays(m *machine.Machine) {
	t := m.T
	lan := func(subnet string) string {
		return fmt.Sprintf("network \"lan\" {\n  subnet = %q\n}\ncontainer \"own\" {\n  image    = %q\n  networks = [\"lan\"]\n}\n", subnet, machine.PodImage)
	}
	m.Declare(lan("10.77.0.0/24"))
	m.Apply()
	m.Declare(lan("10.78.0.0/24"))
	if machine.Suite == "bullseye" { // with podman 3
		harness.SaysAll(t, m.Golem(1, "plan", machine.Site).Stderr, "cannot disconnect a container permanently", "Remove its containers from the scroll first")
		m.Declare("network \"lan\" {\n  subnet = \"10.77.0.0/24\"\n}\n")
		m.Apply()
		m.Declare(lan("10.78.0.0/24"))
		m.Apply()
	} else {
		harness.Says(t, m.Apply().Stdout, "~ network:lan change golem removes it and creates it again, because a network cannot be changed: 10.78.0.0/24; the container own is cut off from it and put on the new one")
	}
	if ip := m.Must("podman", "inspect", "--format", "{{.NetworkSettings.Networks.lan.IPAddress}}", "own"); !strings.HasPrefix(ip, "10.78.0.") {
		t.Errorf("it is at %s", ip)
	}
	m.Must("podman", "network", "connect", "lan", "hand")
	m.Declare(lan("10.79.0.0/24"))
	harness.Says(t, m.Golem(1, "plan", machine.Site).Stderr, "golem did not make the container hand on it")
	m.Declare("")
	harness.SaysAll(t, m.Apply().Stdout, "· network:lan forget left as it is: the container hand is on it, and golem did not create that", "- container:own remove")
	m.Sh("podman network disconnect lan hand; podman network rm lan")

	// What podman and the host say is told before anything is touched.
	m.Must("ip", "address", "add", "10.97.3.1/24", "dev", "lo")
	wants := []string{"The host's interface lo has the address 10.97.3.1/24, and 10.97.0.0/16 overlaps with its subnet"}
	text := "network \"n\" {\n  subnet = \"10.97.0.0/16\"\n}\n"
	if machine.Suite != "bullseye" { // podman 3 says only itself which it has
		text += "network \"o\" {\n  driver = \"nosuch\"\n}\n"
		wants = append(wants, "Podman has no driver \"nosuch\" here; it has bridge")
	}
	m.Declare(text)
	harness.SaysAll(t, m.Golem(1, "plan", machine.Site).Stderr, wants...)
	m.Must("ip", "address", "del", "10.97.3.1/24", "dev", "lo")
}

// containerExampleComesBack has an image from an archive, which takes its name from another one, and a password.
func containerExampleComesBack(m *machine.Machine) {
	t := m.T
	const archive = "docker-archive:/srv/site.tar"
	m.Sh("tar -C /srv/repo/pod -cf - pod | podman import --quiet --message other - localhost/pulled:1")
	found := m.Pods()
	args := []string{m.Example("container"), "--var", "image=" + archive, "--var", "password=hush hush"}
	said := m.Golem(0, append([]string{"apply", "--auto-approve"}, args...)...).Stdout
	harness.SaysAll(t, said, "+ container:site create made from "+archive+", which is pulled first, and started", "the old image localhost/pulled:1 is kept as localhost/pulled:1.found", "+ network:site create 10.89.7.0/24")
	harness.Says(t, m.Golem(0, append([]string{"plan"}, args...)...).Stdout, "No changes.")
	id, made, _ := strings.Cut(m.Must("podman", "inspect", "--format", "{{.Image}} {{.Config.Env}}\n{{.Config.CreateCommand}}", "site"), " ")
	if env, command, _ := strings.Cut(made, "\n"); !strings.Contains(env, "PASSWORD=hush hush") || strings.Contains(said+command, "hush hush") {
		t.Errorf("the password is not in the environment, or shown:\n%s%s", said, made)
	}
	m.Must("podman", "tag", id, "localhost/mine:1")
	harness.Says(t, m.Golem(0, append([]string{"plan", "--destroy"}, args...)...).Stdout, "podman:"+archive+" left as it is: somebody gave it another name: it is called localhost/mine:1 and localhost/pulled:1")
	m.Must("podman", "rmi", "localhost/mine:1")
	harness.Says(t, m.Golem(0, "destroy", "--auto-approve", "--name", "container").Stdout, "Images golem pulled - 1 to remove: podman:"+archive+" localhost/pulled:1.found gets its name back")
	m.SamePods("after destroy", found)
	m.Must("podman", "rmi", "localhost/pulled:1")
	m.Must("rm", "-r", args[0])
}
