package containers

import (
	"fmt"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

const (
	latest     = machine.Registry + "/app:latest"
	oneAttempt = "policy {\n  retry { max_attempts = 1 }\n}\n"
)

// TestContainersFromARegistry runs its rules on one host with both engines and a registry.
func TestContainersFromARegistry(t *testing.T) {
	t.Parallel()
	m := machine.BootRegistry(t)
	m.Write("/etc/containers/registries.conf", fmt.Sprintf("unqualified-search-registries = [%q]\n[[registry]]\nlocation = %[1]q\ninsecure = true\n", machine.Registry))
	for _, rule := range []machine.Rule{
		{Name: "DockerRestoresAnImageWithoutTheRegistry", Test: func(t *testing.T, m *machine.Machine) { testImageReturns(t, m, "docker", latest) }},
		{Name: "PodmanRestoresAnImageWithoutTheRegistry", Test: func(t *testing.T, m *machine.Machine) { testImageReturns(t, m, "podman", "app") }},
		{Name: "APullIsARelease", Test: testPullIsARelease},
		{Name: "StatusFailsForABrokenService", Test: testStatusOfServices},
		{Name: "DestroyRemovesTheNetworkOfAProject", Test: testNetworkOfProject},
		{Name: "TheExampleInstallsItsEngine", Test: testExampleWithoutPodman}, // last, because it removes podman
	} {
		t.Run(rule.Name, func(t *testing.T) {
			own := *m
			own.T = t
			rule.Test(t, &own)
		})
	}
}

func standIn(engine, image, word string) string {
	return fmt.Sprintf(`container "app" {
  engine = %q
  image  = %q
  env    = { WORD = %q }
  ports  = ["127.0.0.1:8080:80"]
}
`, engine, image, word)
}

func project(file string) string {
	return "compose \"shop\" {\n  content = <<EOF\n" + file + "\nEOF\n}\n"
}

// serves waits until the web server on a port answers, and checks its page.
func serves(m *machine.Machine, port int, want string) {
	m.T.Helper()
	m.Until("the web server answers", func() bool { return m.Run("bash", "-c", machine.PageOf(port)).Stdout != "" })
	if page := m.Page(port); !strings.HasSuffix(page, "\n"+want+"\n") {
		m.T.Errorf("port %d does not serve %q:\n%s", port, want, page)
	}
}

func rollBackOffline(m *machine.Machine, flags ...string) string {
	m.T.Helper()
	m.Sh("systemctl stop docker-registry")
	defer m.Sh("systemctl start docker-registry; until bash -c ': </dev/tcp/127.0.0.1/5000'; do sleep 0.1; done")
	return m.Golem(0, append([]string{"rollback", "--auto-approve"}, flags...)...).Stdout
}

func testImageReturns(t *testing.T, m *machine.Machine, engine, image string) {
	listImages := func() string {
		return m.Sh(engine + " images --all --format '{{.Repository}}:{{.Tag}} {{.ID}}' | sort")
	}
	found := listImages()
	m.PushImage(latest, "one")
	m.Declare(standIn(engine, image, "a"))
	m.Apply()

	// The container is replaced, and then its leaf fails.
	m.PushImage(latest, "two")
	before := listImages()
	m.Declare(oneAttempt + standIn(engine, image, "a") + "check \"command\" { run = [\"false\"] }\n")
	harness.SaysAll(t, m.Golem(3, "apply", "--auto-approve", "--pull", machine.Site).Stdout, "a new image: ", "its changes were undone")
	serves(m, 8080, "one a")
	m.Must(engine, "image", "prune", "--force")
	if now := listImages(); now != before {
		t.Errorf("the failed update changed the images from\n%sto\n%s", before, now)
	}

	m.Declare(standIn(engine, image, "a"))
	m.Must(engine, "pull", image)
	m.Settled()
	m.Declare(standIn(engine, image, "b"))
	harness.Says(t, m.Apply().Stdout, "it also takes the present image")
	serves(m, 8080, "two b")
	m.Must(engine, "image", "prune", "--force")
	harness.Says(t, rollBackOffline(m), "back to the image")
	serves(m, 8080, "one a")

	m.Destroy()
	if now := listImages(); now != found {
		t.Errorf("the destroy leaves the images\n%sand not\n%s", now, found)
	}
}

// testPullIsARelease updates a container and a project, each in its own leaf, over ssh.
func testPullIsARelease(t *testing.T, m *machine.Machine) {
	machine.NeedCompose(t)
	m.Sh(`mkdir -p /root/.ssh; cd /root/.ssh; ssh-keygen -qt ed25519 -N '' -f id_ed25519; cp id_ed25519.pub authorized_keys
echo StrictHostKeyChecking accept-new >config; systemctl start ssh`)
	const on = "--on=127.0.0.1"
	bothServe := func(want string) {
		t.Helper()
		serves(m, 8080, want)
		serves(m, 8081, want)
	}
	m.PushImage(latest, "one")
	m.Declare(oneAttempt + "scroll \"app\" {\n" + standIn("podman", latest, "") + "}\nscroll \"shop\" {\n" +
		project(`services: {web: {image: "`+latest+`", ports: ["127.0.0.1:8081:80"]}}`) + "}\n")
	m.Sh("apt-get install -qy git; cd " + machine.Site + "; git init -q; git add .; git -c user.name=a -c user.email=a@example.com commit -qm first")
	defer m.Must("rm", "-r", machine.Site+"/.git")
	m.Apply(on)
	m.PushImage(latest, "two")
	m.Apply(on, "--pull")
	bothServe("two")
	rollBackOffline(m, on)
	bothServe("one")

	unattended := []string{"apply", "--auto-approve", "--pull", "--no-repeat", machine.Site}
	harness.Says(t, m.Golem(3, unattended...).Stdout, "--no-repeat does not bring it back")
	bothServe("one")
	m.PushImage(latest, "broken")
	harness.Says(t, m.Golem(3, unattended...).Stdout, "its changes were undone")
	if again := m.Golem(3, unattended...).Stdout; strings.Contains(again, "its changes were undone") {
		t.Errorf("the broken image is tried again:\n%s", again)
	}
	m.PushImage(latest, "three")
	m.Golem(0, unattended...)
	bothServe("three")
	m.Destroy()
}

func testStatusOfServices(t *testing.T, m *machine.Machine) {
	machine.NeedCompose(t)
	// The program exits after a second while its file exists, so it is mostly up when golem looks.
	m.Write("/srv/faults/run", `trap 'exit 0' TERM; until test -e /faults/$1; do sleep 0.3; done; sleep 1; echo "$1 lost $WORD"; exit 1`)
	m.Declare(strings.ReplaceAll(`container "app" {
  image   = "IMAGE"
  command = ["sh", "/faults/run", "app"]
  env     = { WORD = sensitive("hush hush") }
  mounts  = [{ source = "/srv/faults", target = "/faults" }]
  restart = "always"
}
`+project(`services:
  web: {image: "IMAGE", command: sh /faults/run web, volumes: ["/srv/faults:/faults"], restart: always, network_mode: none}
  once: {image: "IMAGE", command: sh /faults/run once, volumes: ["/srv/faults:/faults"], network_mode: none}
  job: {image: "IMAGE", command: "true", network_mode: none}
  db:
    image: "IMAGE"
    container_name: db
    network_mode: none
    volumes: ["/srv/faults:/faults"]
    healthcheck: {test: "test ! -e /faults/db", interval: 1s, retries: 1}`), "IMAGE", machine.StandIn))
	m.Apply()
	harness.SaysAll(t, m.Golem(0, "check").Stdout, "container:app", "compose:shop", "Passed: 2 checks")

	m.Sh("cd /srv/faults; touch app web once db")
	for _, want := range []string{"app: keeps restarting (last line: app lost (sensitive value))", "web: keeps restarting", "(last line: web lost)", "once: exited with code 1", "db: unhealthy"} {
		m.Until("golem check says "+want, func() bool { return strings.Contains(m.Run("golem", "check", "--json").Stdout, want) })
	}
	harness.SaysAll(t, m.Golem(3, "status").Stdout, "app: keeps restarting", "web: keeps restarting")
	m.Write("/etc/golem/golem.hcl", `policy { ignore_checks = ["container:*", "compose:shop"] }`)
	m.Golem(0, "check")
	m.Sh("rm /etc/golem/golem.hcl; docker stop db")
	harness.Says(t, m.Golem(3, "check").Stdout, "db: stopped")
	m.Sh("docker rm db")
	harness.Says(t, m.Golem(3, "check").Stdout, "db: no container")

	m.Sh("systemctl stop docker.service")
	harness.Says(t, m.Golem(3, "status").Stdout, "does not hold: docker.service does not run")
	if state := m.Active("docker.service"); state != "inactive" {
		t.Errorf("after golem status, docker is %s", state)
	}
	m.Sh("systemctl start docker.service")
	m.Destroy()
}

func testNetworkOfProject(t *testing.T, m *machine.Machine) {
	machine.NeedCompose(t)
	m.Declare("network \"lan\" { engine = \"docker\" }\n" +
		project(`{services: {web: {image: "`+machine.StandIn+`", networks: [lan]}}, networks: {lan: {external: true}}}`))
	m.Apply()
	m.Must("docker", "run", "--detach", "--name=hand", "--network=lan", machine.StandIn)
	harness.Says(t, m.Plan("--destroy"), "network:lan forget left as it is: the container hand is on it")
	m.Must("docker", "rm", "--force", "hand")
	harness.Says(t, m.Destroy().Stdout, "- network:lan remove golem created it")
	if m.Run("docker", "network", "inspect", "lan").Code == 0 {
		t.Error("the network is still there")
	}
}

func testExampleWithoutPodman(t *testing.T, m *machine.Machine) {
	m.MoveToRepo("podman")
	args := []string{m.Example("container"), "--var", "image=" + machine.StandIn}
	harness.SaysAll(t, m.Golem(0, append([]string{"apply", "--auto-approve"}, args...)...).Stdout, "+ apt:podman", "+ container:site")
	serves(m, 8080, "one")
	harness.Says(t, m.Golem(0, append([]string{"plan"}, args...)...).Stdout, "No changes.")
	said := m.Golem(0, "destroy", "--auto-approve", "--name", "container").Stdout
	harness.Says(t, said, "left as it is: podman is uninstalled first")
	if machine.Suite == "bullseye" { // podman 3 writes into /etc/cni, so the package's configuration stays with those files
		harness.Says(t, machine.KeptData(said), "/etc/cni")
		harness.Says(t, m.Installed("podman"), "deinstall ok config-files")
	} else {
		m.Has("podman-")
	}
	if m.Exists("/etc/containers/networks/site.json") {
		t.Errorf("the network is still there:\n%s", said)
	}
}
