package machine

import (
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"golem/e2e/internal/harness"
)

// podmanRecipe is what the tree of hosts with podman has beside that of all hosts.
// Whoever changes a step below raises its version.
var podmanRecipe = struct {
	version  string
	packages []string
	disabled []string // what asks registries, or comes and goes by itself
	files    map[string]string
}{
	version:  "2",
	packages: podmanPackages(),
	disabled: []string{"podman-auto-update.service", "podman-auto-update.timer", "podman.service", "podman.socket", "docker.service", "docker.socket", "containerd.service", "docker-registry.service"},
	files: map[string]string{
		// The file systems that a booted tree has take no other.
		"/etc/containers/storage.conf":    "[storage]\ndriver = \"vfs\"\nrunroot = \"/run/containers/storage\"\ngraphroot = \"/var/lib/containers/storage\"\n",
		"/etc/containers/containers.conf": "[containers]\ndefault_ulimits = [\"nofile=1024:1024\", \"nproc=1000:1000\"]\nlog_driver = \"k8s-file\"\nkeyring = false\n[engine]\ncgroup_manager = \"cgroupfs\"\nevents_logger = \"file\"\nruntime = \"runc\"\n",
		"/etc/docker/daemon.json":         "{\"storage-driver\": \"vfs\"}\n",
		// In a booted tree the older control groups can only be read, until they are
		// mounted anew.
		"/usr/local/sbin/writable-cgroups": `#!/bin/sh
awk '$3 == "cgroup" { print $2 }' /proc/mounts | while read -r dir; do
	name=$(awk -v dir="$dir" '$2 == dir && $3 == "cgroup" { print $4 }' /proc/mounts | tr , '\n' | grep -vE '^(ro|rw|nosuid|nodev|noexec|relatime|xattr)$' | paste -sd,)
	case $name in *name=systemd*) continue ;; esac
	umount "$dir" && mount -t cgroup -o "rw,$name" cgroup "$dir"
done
exit 0
`,
		"/etc/systemd/system/writable-cgroups.service": "[Unit]\nDefaultDependencies=no\nBefore=sysinit.target\n[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=/usr/local/sbin/writable-cgroups\n[Install]\nWantedBy=sysinit.target\n",
	},
}

// HasOldCompose reports whether the hosts have compose 1.25, which the kind compose refuses.
func HasOldCompose() bool { return Suite == "bullseye" }

// NeedCompose skips a test of the kind compose if the test hosts have compose 1.25.
func NeedCompose(t testing.TB) {
	t.Helper()
	if HasOldCompose() {
		t.Skip("golem refuses the compose of Debian 11")
	}
}

// podmanPackages are the engines with what a release has apart from them.
func podmanPackages() []string {
	engines := []string{"podman", "runc", "iptables", "docker.io", "docker-compose", "docker-registry", "busybox-static"}
	switch Suite {
	case "bullseye", "jammy":
		return append(engines, "containernetworking-plugins", "golang-github-containernetworking-plugin-dnsname", "dnsmasq-base")
	case "bookworm", "noble":
		return append(engines, "netavark", "aardvark-dns")
	}
	return append(engines, "netavark", "aardvark-dns", "docker-cli")
}

// podmanTree is the tree that hosts with podman are layers over: a copy of that of all
// hosts with more in it.
var podmanTree = sync.OnceValues(func() (string, error) {
	servers, _ := databaseServers()
	return CachedOver("podman", func(base, tree string) error { return TreeOver(base, tree, installPodman) }, podmanRecipe, servers, applicationPackages)
})

// installPodman installs podman and the database servers from a mirror. The laws of all kinds need both on one host.
func installPodman(tree, mirror string) error {
	in := InTree(tree)
	servers, units := databaseServers()
	err := WithSources(tree, Source(mirror), func() error {
		if err := installDatabases(tree, servers); err != nil {
			return err
		}
		return in(append([]string{"apt-get", "install", "--yes", "--no-install-recommends"}, podmanRecipe.packages...)...)
	})
	if err != nil {
		return err
	}
	for name, text := range podmanRecipe.files {
		if err := os.WriteFile(filepath.Join(tree, name), []byte(text), 0o755); err != nil {
			return err
		}
	}
	if err := in(slices.Concat([]string{"systemctl", "disable"}, podmanRecipe.disabled, units)...); err != nil {
		return err
	}
	return in("systemctl", "enable", "writable-cgroups.service")
}

// podBinary is the program in the tests' image. It is built once for each version of its source.
var podBinary = sync.OnceValues(func() (string, error) {
	const source = "../testdata/pod/main.go"
	text, err := os.ReadFile(source)
	if err != nil {
		return "", err
	}
	cache, err := harness.CacheDir()
	if err != nil {
		return "", err
	}
	return CachedTree(cache, fmt.Sprintf("pod-%x", sha256.Sum256(text)), func(bin string) error {
		cmd := exec.Command("go", "build", "-trimpath", "-ldflags=-s -w", "-o", bin+".building", source)
		cmd.Env = append(os.Environ(), "CGO_ENABLED=0")
		if err := harness.Quiet(cmd); err != nil {
			return err
		}
		return os.Rename(bin+".building", bin)
	})
})

// PodImage is the image that a host with podman has.
const PodImage = "localhost/pod:1"

// BootPodman boots a host with podman and an image, PodImage. Arguments go to systemd-nspawn.
func BootPodman(t testing.TB, args ...string) *Machine {
	t.Helper()
	Need(t)
	tree, err := podmanTree()
	if err != nil {
		t.Fatalf("no tree with podman: %v", err)
	}
	return bootWithPod(t, tree, args...)
}

// bootWithPod boots a host over a tree that has podman, and imports PodImage.
func bootWithPod(t testing.TB, tree string, args ...string) *Machine {
	t.Helper()
	if _, err := harness.Binary(); err != nil {
		t.Fatal(err)
	}
	pod, err := podBinary()
	if err != nil {
		t.Fatal(err)
	}
	m := BootOver(t, tree, append([]string{AllowKeyrings}, args...)...)
	data, err := os.ReadFile(pod)
	m.Check(err)
	m.Write("/srv/repo/pod/pod", string(data))
	m.Sh("chmod 755 /srv/repo/pod/pod; tar -C /srv/repo/pod -cf - pod | podman import --quiet --change 'ENTRYPOINT [\"/pod\"]' - " + PodImage)
	return m
}

// controllers makes a control group for the machine in each hierarchy of the older kind:
// podman makes groups in them all, which have to end with the machine.
func controllers(name string) ([]string, error) {
	var made []string
	mounts, err := filepath.Glob("/sys/fs/cgroup/*/cgroup.procs")
	if err != nil {
		return nil, err
	}
	for _, procs := range mounts {
		parent := filepath.Dir(procs)
		if isCgroup2(parent) || filepath.Base(parent) == "systemd" {
			continue
		}
		harness.ForgetKilled(parent, removeCgroup)
		dir := filepath.Join(parent, name)
		if err := os.Mkdir(dir, 0o755); err != nil && !errors.Is(err, os.ErrExist) {
			return nil, err
		}
		for _, file := range []string{"cpuset.cpus", "cpuset.mems"} { // no process may come in before
			text, err := os.ReadFile(filepath.Join(parent, file))
			if errors.Is(err, os.ErrNotExist) {
				continue
			}
			if err == nil {
				err = os.WriteFile(filepath.Join(dir, file), text, 0o644)
			}
			if err != nil {
				return nil, err
			}
		}
		made = append(made, dir)
	}
	return made, nil
}

// PodmanImages is where podman lists its images.
const PodmanImages = "/var/lib/containers/storage/vfs-images/images.json"

// Pods is what podman has: containers, networks, volumes and images, one a line. Of what golem made, the id is left out,
// which is new whenever it is made. Only which containers run has to be asked of podman: the rest is in its files.
func (m *Machine) Pods() []string {
	m.T.Helper()
	var lines []string
	add := func(kind, id string, labels map[string]string, more ...any) {
		if labels["golem.key"] != "" {
			id = ""
			delete(labels, "golem.make")
		}
		lines = append(lines, strings.TrimSpace(fmt.Sprintln(append([]any{kind, id, labels}, more...)...)))
	}
	var containers []struct {
		ID, Image, State                 string
		Names, Command, Networks, Mounts []string
		Ports                            any
		Labels                           map[string]string
	}
	m.Check(json.Unmarshal([]byte(m.Must("podman", "ps", "--all", "--no-trunc", "--format", "json")), &containers))
	for _, c := range containers {
		add("container", c.ID, c.Labels, c.Names, c.Image, c.Command, c.State, c.Networks, c.Mounts, c.Ports)
	}
	var images []struct {
		ID    string
		Names []string
	}
	if m.Exists(PodmanImages) {
		m.Check(json.Unmarshal([]byte(m.Read(PodmanImages)), &images))
	}
	for _, i := range images {
		add("image", i.ID, nil, i.Names)
	}
	for _, pattern := range []string{"/etc/containers/networks/*.json", "/etc/cni/net.d/*.conflist", "/var/lib/containers/storage/volumes/*/_data"} {
		files, err := filepath.Glob(m.Inside(pattern))
		m.Check(err)
		for _, file := range files {
			if strings.HasSuffix(file, "/_data") {
				add("volume", filepath.Base(filepath.Dir(file)), nil)
				continue
			}
			var n struct {
				ID, Name, Driver string
				Subnets          any
				Labels           map[string]string
				Args             struct { // podman 3 has all that follows
					Labels map[string]string `json:"podman_labels"`
				}
				Plugins []struct{ IPAM any }
			}
			data, err := os.ReadFile(file)
			m.Check(err)
			m.Check(json.Unmarshal(data, &n))
			if n.Args.Labels != nil {
				n.Labels = n.Args.Labels
			}
			add("network", n.ID, n.Labels, n.Name, n.Driver, n.Subnets, n.Plugins)
		}
	}
	slices.Sort(lines)
	return lines
}

// SamePods wants podman to have what it had, out of a fingerprint of the whole machine.
func (m *Machine) SamePods(when string, want []string) {
	m.T.Helper()
	was := slices.DeleteFunc(slices.Clone(want), func(line string) bool {
		kind, _, _ := strings.Cut(line, " ")
		return !slices.Contains([]string{"container", "network", "volume", "image"}, kind)
	})
	if diff := harness.Difference(was, m.Pods()); diff != "" {
		m.T.Errorf("%s, podman has not what it had:\n%s", when, diff)
	}
}

// BootDocker boots a host with podman, where docker runs, too, and has an image, PodImage.
func BootDocker(t testing.TB) *Machine {
	t.Helper()
	m := BootPodman(t)
	m.StartDocker()
	return m
}

// AllowKeyrings lets docker give each container a session of its own.
const AllowKeyrings = "--system-call-filter=@keyring"

// StartDocker starts docker, and gives it PodImage.
func (m *Machine) StartDocker() {
	m.T.Helper()
	m.Sh("systemctl start docker; tar -C /srv/repo/pod -cf - pod | docker import --change 'ENTRYPOINT [\"/pod\"]' - " + PodImage)
}

// Projects returns a line for each container and network of docker compose, without ids; nil if docker does not run.
func (m *Machine) Projects() []string {
	m.T.Helper()
	if !m.Exists("/run/docker.pid") {
		return nil
	}
	return slices.Sorted(strings.Lines(m.Sh(`label=com.docker.compose
docker ps --all --filter=label=$label.project --format "compose container {{.Names}} {{.State}} {{.Label \"$label.config-hash\"}}"
docker network ls --filter=label=$label.project --format 'compose network {{.Name}}'`)))
}
