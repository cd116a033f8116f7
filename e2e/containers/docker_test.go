package containers

import (
	"slices"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// docked is docker's view of the host, a line for each container, network, volume and image. A network's id is left out:
// docker makes its own one anew when it starts.
func docked(m *machine.Machine) []string {
	m.T.Helper()
	text := m.Sh(`docker ps --all --quiet --no-trunc | xargs -r docker inspect --type container --format 'container {{.Id}} {{.Name}} {{.Config.Image}} {{.Config.Cmd}} {{.State.Status}} {{range $name, $v := .NetworkSettings.Networks}}{{$name}} {{end}}{{.HostConfig.RestartPolicy}} {{.HostConfig.PortBindings}} {{json .Config.Labels}}'
docker network ls --quiet --no-trunc | xargs docker network inspect --format 'network {{.Name}} {{.Driver}} {{range .IPAM.Config}}{{.Subnet}} {{end}}{{json .Labels}}'
docker volume ls --format 'volume {{.Name}}'
docker images --all --no-trunc --format 'image {{.ID}} {{.Repository}}:{{.Tag}}'`)
	lines := strings.Split(strings.TrimSpace(text), "\n")
	slices.Sort(lines)
	return lines
}

// TestContainersOfDocker has a real docker beside podman, with containers of somebody's that make its answers hard to read:
// a label of several lines, and a name that another container has for one.
func TestContainersOfDocker(t *testing.T) {
	t.Parallel()
	m := machine.BootDocker(t)
	m.Sh(`docker run --detach --name data --label 'notes=one
two' ` + machine.PodImage + ` serve 80 data
docker run --detach --name user --link data:db ` + machine.PodImage + ` serve 80 user
docker run --detach --name old --restart always --publish 127.0.0.1:8081:80 ` + machine.PodImage + ` serve 80 found`)
	m.Sh("podman tag " + machine.PodImage + ` localhost/own:1
podman save --quiet --format docker-archive --output /srv/own.tar localhost/own:1
podman save --quiet --format oci-archive --output /srv/oci.tar localhost/own:1
podman untag localhost/own:1 localhost/own:1
tar -C /srv/repo/pod -cf - pod | docker import --message other - localhost/own:1`)
	found, files := docked(m), m.Print()
	image := "  engine = \"docker\"\n  image  = \"" + machine.PodImage + "\"\n"

	// One container is new, one makes way, and one has an image from an archive.
	m.Declare("network \"lan\" {\n  engine  = \"docker\"\n  subnet  = \"10.77.0.0/24\"\n  options = { mtu = \"1400\" }\n}\ncontainer \"web\" {\n" + image +
		"  command  = [\"serve\", \"80\", \"new\"]\n  networks = [\"lan\"]\n  ports    = [\"127.0.0.1:8080:80\"]\n  restart  = \"always\"\n}\n" +
		"container \"old\" {\n  adopt   = true\n" + image + "  command = [\"serve\", \"80\", \"mine\"]\n  ports   = [\"127.0.0.1:8081:80\"]\n  restart = \"always\"\n}\n" +
		"container \"own\" {\n  engine  = \"docker\"\n  image   = \"docker-archive:/srv/own.tar\"\n  command = [\"env\"]\n  state   = \"stopped\"\n}\n")
	harness.Says(t, m.Apply().Stdout, "the old image localhost/own:1 is kept as localhost/own:1.found")
	harness.Says(t, m.Must("docker", "network", "inspect", "lan"), `"com.docker.network.driver.mtu": "1400"`)
	m.RecordedEngine("docker")

	// What made way does not start beside the new one when docker does, and starts again once it is back.
	m.Sh("systemctl restart docker")
	if state := strings.TrimSpace(m.Must("docker", "inspect", "--format", "{{.State.Status}} {{.HostConfig.RestartPolicy.Name}}", "old.found")); state != "exited no" {
		t.Errorf("what made way is %s", state)
	}
	if said := answers(m, 8080) + " " + answers(m, 8081); said != "new mine" {
		t.Errorf("they say %q", said)
	}
	m.Settled()
	m.Destroy()
	m.Sh("docker start data user") // which nobody asked to come up again
	if diff := harness.Difference(found, docked(m)); diff != "" {
		t.Errorf("after destroy, docker has not what it had:\n%s", diff)
	}
	if said := answers(m, 8081); said != "found" {
		t.Errorf("given back, it says %q", said)
	}
	m.Same("after destroy", files)

	// What somebody made with it is found by a scan.
	harness.SaysAll(t, m.Golem(0, "adopt", "--scan").Stdout, "container \"old\" {", "engine   = \"docker\"", "of "+machine.PodImage)
	harness.Says(t, m.Golem(1, "adopt", "--print-only", "container", "none").Stderr, "has no such container")

	// Of an archive that docker cannot read, the plan says so. An engine that does not answer is not one without images.
	m.Declare("container \"own\" {\n  engine = \"docker\"\n  image  = \"oci-archive:/srv/oci.tar\"\n}\n")
	harness.Says(t, m.Golem(1, "plan", machine.Site).Stderr, "Save the image as docker-archive")
	m.Sh("systemctl stop docker.socket docker")
	m.Declare("container \"own\" {\n" + image + "}\n")
	harness.Says(t, m.Golem(1, "plan", machine.Site).Stderr, "Is the docker daemon running?")
}

const newImageStore = `{"features": {"containerd-snapshotter": true}, "storage-driver": "native"}`

func needNewImageStore(t *testing.T) {
	t.Helper()
	if !machine.IsDebian13OrNewer {
		t.Skip("docker has this store since 24.0, and of Debian 11 to 13 only 13 has such a docker; GOLEM_SUITE=trixie runs this")
	}
}

// TestContainersOfDockersNewImageStore has docker keep its images in containerd, as new installations of it do. An image's id
// is another one then, and docker reads archives of both kinds.
func TestContainersOfDockersNewImageStore(t *testing.T) {
	t.Parallel()
	needNewImageStore(t)
	m := machine.BootPodman(t, "--system-call-filter=@keyring")
	m.Write("/etc/docker/daemon.json", newImageStore)
	m.Sh("systemctl start docker; podman save --quiet --format docker-archive --output /srv/own.tar " + machine.PodImage + "; podman save --quiet --format oci-archive --output /srv/oci.tar " + machine.PodImage)
	// docker has another image of the name that the archives give, and would remove one that loses its only name.
	m.Sh("tar -C /srv/repo/pod -cf - pod | docker import --message other - " + machine.PodImage)
	harness.Says(t, m.Must("docker", "info", "--format", "{{json .DriverStatus}}"), "io.containerd.snapshotter")
	found := docked(m)
	for _, archive := range []string{"docker-archive:/srv/own.tar", "oci-archive:/srv/oci.tar"} {
		scroll := func(word string) string {
			return "container \"own\" {\n  engine  = \"docker\"\n  image   = \"" + archive + "\"\n  command = [\"serve\", \"80\", \"" + word + "\"]\n  ports   = [\"127.0.0.1:8080:80\"]\n}\n"
		}
		for _, word := range []string{"one", "two"} {
			m.Declare(scroll(word))
			m.Apply()
			harness.Says(t, m.Plan(), "No changes.")
			if said := answers(m, 8080); said != word {
				t.Errorf("%s: it says %q", archive, said)
			}
		}
		m.Destroy()
		if diff := harness.Difference(found, docked(m)); diff != "" {
			t.Errorf("%s: after destroy, docker has not what it had:\n%s", archive, diff)
		}
	}
}

// The containerd image store gives every image a digest. The registry has another image under the local build's name.
func TestAPullSkipsLocalBuildsInDockersNewImageStore(t *testing.T) {
	t.Parallel()
	needNewImageStore(t)
	m := machine.BootRegistry(t)
	m.Write("/etc/docker/daemon.json", newImageStore)
	m.Must("systemctl", "restart", "docker")
	declare := func(image string) {
		m.Declare(standIn("docker", image, "") + project(`services: {web: {image: "`+image+`", ports: ["127.0.0.1:8081:80"]}}`))
	}
	bothServe := func(want string) {
		t.Helper()
		serves(m, 8080, want)
		serves(m, 8081, want)
	}

	const built = machine.Registry + "/shop:1"
	m.PushImage(built, "foreign")
	m.Sh(`cd /srv/repo/standin; echo own >version; tar -cf - . | docker import --change 'CMD ["/start"]' --change 'ENV PATH=/bin' - ` + built)
	declare(built)
	m.Apply()
	harness.Says(t, m.Apply("--pull").Stdout, "No changes.")
	m.Must("systemctl", "stop", "docker-registry")
	harness.Says(t, m.Apply("--pull").Stdout, "No changes.")
	bothServe("own")

	m.Sh("systemctl start docker-registry; until bash -c ': </dev/tcp/127.0.0.1/5000'; do sleep 0.1; done")
	m.PushImage(latest, "one")
	m.Must("docker", "pull", latest)
	declare(latest)
	m.Apply()
	m.PushImage(latest, "two")
	m.Apply("--pull")
	bothServe("two")
	rollBackOffline(m)
	bothServe("one")
	m.Apply("--pull")
	bothServe("two")
}
