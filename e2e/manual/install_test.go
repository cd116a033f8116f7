package manual

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
	"golem/e2e/steady"
)

// runIn runs a command on this machine that must succeed, and returns what it printed.
func runIn(t *testing.T, dir string, argv ...string) string {
	t.Helper()
	cmd := exec.Command(argv[0], argv[1:]...)
	cmd.Dir = dir
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v\n%s", strings.Join(argv, " "), err, out)
	}
	return strings.TrimSpace(string(out))
}

// TestEachWayToInstallGivesAGolemThatWorks pastes docs/install.md, each way on a fresh host. It builds the last commit.
func TestEachWayToInstallGivesAGolemThatWorks(t *testing.T) {
	steady.Programs.Only(t, "it builds a release")
	machine.Need(t)
	page, clone := openPage(t, "../../docs/install.md"), filepath.Join(t.TempDir(), "golem")
	runIn(t, ".", "git", "clone", "-q", "--depth=1", "--no-tags", "file://"+runIn(t, ".", "git", "rev-parse", "--show-toplevel"), clone)
	number := runIn(t, clone, ".ci/package/version", "number")
	runIn(t, clone, "make", "release", "SYSTEMS=linux/amd64")

	for way, file := range map[string]string{"archive": "_linux_amd64.tar.gz", "package": "_amd64.deb"} {
		t.Run(way, func(t *testing.T) {
			m := hostWithoutGolem(t)
			for _, name := range []string{"golem_" + number + file, "SHA256SUMS"} {
				m.Write("/root/"+name, harness.ReadPage(t, filepath.Join(clone, "dist", name)))
			}
			m.Sh("chmod 2775 /usr/local/bin")
			harness.SaysAll(t, paste(m, page.snippet(way), "DEBIAN_FRONTEND=noninteractive"), file+": OK", "golem "+number)
			harness.Says(t, m.Must("stat", "-c", "%a", "/usr/local/bin"), "2775")
			prefix := map[string]string{"archive": "/usr/local", "package": "/usr"}[way]
			harness.Says(t, m.Sh("zcat "+prefix+"/share/doc/golem/notices.gz"), "== github.com/hashicorp/hcl/v2")
			useInstalled(t, m, prefix)
		})
	}

	t.Run("source", func(t *testing.T) {
		dirs := strings.Split(runIn(t, ".", "go", "env", "GOROOT", "GOMODCACHE", "GOCACHE"), "\n")
		m := hostWithoutGolem(t, "--bind-ro="+dirs[0]+":/mnt/go", "--bind-ro="+dirs[1]+":/mnt/modules", "--bind="+dirs[2]+":/mnt/cache",
			"--bind-ro="+clone+":/mnt/origin")
		m.Sh(`apt-get install -y -qq --no-install-recommends git make; git clone -q file:///mnt/origin /root/golem
/mnt/go/bin/go env -w GOMODCACHE=/mnt/modules GOCACHE=/mnt/cache GOPROXY=off`)
		const listing = "find /usr/local /etc/systemd | sort"
		before := m.Sh(listing)
		harness.Says(t, paste(m, "PATH=$PATH:/mnt/go/bin; cd golem\n"+page.snippet("source")),
			"golem "+number+"+"+runIn(t, clone, "git", "rev-parse", "HEAD")[:12])
		m.Sh("umount /mnt/*; rm -r /root/golem/bin; mv /root/golem /root/moved")
		useInstalled(t, m, "/usr/local")

		paste(m, "cd moved\n"+page.snippet("uninstall"))
		m.Sh("rmdir --ignore-fail-on-non-empty /etc/systemd/system/timers.target.wants || true")
		if diff := harness.Difference(strings.Split(before, "\n"), strings.Split(m.Sh(listing), "\n")); diff != "" {
			t.Errorf("after make uninstall:\n%s", diff)
		}
		m.Is("golem.timer inactive")
		m.Must("ls", "/var/lib/golem/planroom.db", "/etc/golem/host/main.hcl", "/etc/by-the-timer")
	})
}

func hostWithoutGolem(t *testing.T, args ...string) *machine.Machine {
	t.Helper()
	m := machine.ServerHost(t, args...)
	m.Sh("rm /usr/local/bin/golem; command -v sudo || apt-get install -y -qq sudo")
	return m
}

// useInstalled applies and destroys a module, here and on another host, and leaves the timer enabled.
func useInstalled(t *testing.T, m *machine.Machine, prefix string) {
	t.Helper()
	harness.Says(t, m.Sh("cd "+prefix+"/share; zcat man/man1/golem-apply.1.gz"), `.TH "GOLEM\-APPLY" "1"`)
	harness.Says(t, m.Sh("cd "+prefix+"/share/doc/golem; cat LICENSE || cat copyright"), "Apache")
	harness.SaysAll(t, m.Sh("cd "+prefix+"/share/doc/golem; cat CHANGELOG.md docs/upgrading.md"), "# Changelog", "# Upgrading golem")
	harness.Says(t, m.Sh("od -An -tx1 -j18 -N2 "+prefix+"/lib/golem/golem_linux_arm64"), "b7 00") // ELF's number for that processor
	if got := m.Enabled("golem.timer"); got != "disabled" {
		t.Errorf("the timer is %s after the installation", got)
	}

	other := machine.Boot(t)
	other.Must("rm", "/usr/local/bin/golem")
	m.Connect(other)
	m.Sh("mkdir -p /root/.ssh; ssh-keygen -q -t ed25519 -N '' -f /root/.ssh/id_ed25519")
	m.Write("/root/.ssh/config", "Host web1\n  HostName "+machine.ClientAddress+"\n  StrictHostKeyChecking accept-new\n")
	other.Write("/root/.ssh/authorized_keys", m.Read("/root/.ssh/id_ed25519.pub"))
	m.Must("ssh", "web1", "true") // the first login leaves its own traces
	paste(m, "mkdir server; golem add firewall server >> server/main.hcl")
	for flags, host := range map[string]*machine.Machine{"": m, "--on web1": other} {
		found := host.Print()
		paste(m, "golem "+flags+" apply server")
		harness.Says(t, host.Must("nft", "list", "table", "inet", "golem"), "proto-dst 443 accept")
		paste(m, "golem "+flags+" destroy server")
		host.Same("after golem "+flags+" destroy", found)
	}

	m.Write("/etc/golem/host/main.hcl", `file "/etc/by-the-timer" { content = "yes" }`)
	m.Sh("systemctl enable --now golem.timer; systemctl start golem.service")
	m.Holds("/etc/by-the-timer", "yes")
}

func TestUninstallRemovesOnlyWhatInstallWrote(t *testing.T) {
	steady.Slow(t, "it takes long")
	t.Parallel()
	bin, err := harness.Binary()
	harness.NoError(t, err)
	const prefix = "/opt/my 100% tools"
	dest := t.TempDir()
	write := func(name, text string) {
		harness.NoError(t, os.MkdirAll(filepath.Dir(dest+name), 0o755))
		harness.NoError(t, os.WriteFile(dest+name, []byte(text), 0o644))
	}
	for _, name := range []string{"/etc/golem/golem.hcl", "/var/lib/golem/planroom.db", prefix + "/share/man/man1/golem-of-mine.1.gz"} {
		write(name, "")
	}
	harness.NoError(t, os.Mkdir(dest+prefix+"/bin", 0o755))
	const listing = "find . | sort"
	before := runIn(t, dest, "sh", "-c", listing)

	runIn(t, "../..", ".ci/package/install", bin, dest, prefix)
	harness.Says(t, harness.ReadPage(t, dest+prefix+"/lib/systemd/system/golem.service"), `ExecStart="/opt/my 100%% tools/bin/golem" apply`)
	harness.Says(t, runIn(t, dest, dest+prefix+"/bin/golem", "version"), "golem ")

	// An earlier golem had a page that this one lacks.
	const list, outdated = prefix + "/lib/golem/installed", prefix + "/share/man/man1/golem-outdated.1.gz"
	write(outdated, "")
	write(list, harness.ReadPage(t, dest+list)+outdated+"\n")
	runIn(t, "../..", ".ci/package/install", bin, dest, prefix+"/")
	if _, err := os.Stat(dest + outdated); err == nil {
		t.Errorf("a new installation keeps %s", outdated)
	}

	for _, says := range []string{"Removed golem", "nothing was removed"} {
		harness.Says(t, runIn(t, "../..", "make", "uninstall", "DESTDIR="+dest, "PREFIX="+prefix), says)
		if after := runIn(t, dest, "sh", "-c", listing); after != before {
			t.Errorf("before make install:\n%s\nafter make uninstall:\n%s", before, after)
		}
	}
}

func TestGolemAndItsReleaseHaveOneVersionNumber(t *testing.T) {
	number := runIn(t, "../..", ".ci/package/version", "number")
	if !regexp.MustCompile(`^\d+\.\d+\.\d+$`).MatchString(number) {
		t.Fatalf("the version in the source is %q", number)
	}
	harness.Says(t, harness.Call{}.Must(t, 0, "version").Stdout, "golem "+number)
}
