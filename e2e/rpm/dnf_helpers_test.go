package rpm

import (
	"slices"
	"strings"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// firstShop are the packages of shop 1.0.
var firstShop = []string{"shop-1.0", "shop-libs-1.0", "shop-doc-1.0"}

// serveRepositoryByHTTP makes dnf download the toys, as from a mirror.
func serveRepositoryByHTTP(m *machine.Machine) {
	m.T.Helper()
	m.Sh(`systemd-run --quiet --collect --unit=toy-mirror python3 -m http.server --bind 127.0.0.1 --directory /srv 8000
sed -i 's|file:///srv/repo|http://127.0.0.1:8000/repo|' /etc/yum.repos.d/toys.repo`)
	m.Until("the mirror answers", func() bool { return m.Run("bash", "-c", ": </dev/tcp/127.0.0.1/8000").Code == 0 })
}

// wantText wants parts in golem's output, however its lines are wrapped.
func wantText(m *machine.Machine, output string, parts ...string) {
	m.T.Helper()
	harness.SaysAll(m.T, strings.Join(strings.Fields(output), " "), parts...)
}

func wantNoText(m *machine.Machine, output, part string) {
	m.T.Helper()
	if strings.Contains(strings.Join(strings.Fields(output), " "), part) {
		m.T.Errorf("golem says %q:\n%s", part, output)
	}
}

// wantPackages wants exactly these toys besides toy-release, like "shop-1.0:user", sorted. It asks dnf for the reasons.
func wantPackages(m *machine.Machine, want string) {
	m.T.Helper()
	listed := m.Sh(`dnf -q --disablerepo='*' repoquery --installed --qf '%{name}-%{evr}:%{reason}' $(rpm -qp --nosignature --qf '%{NAME}\n' /srv/rpms/*.rpm)`)
	all := slices.DeleteFunc(strings.Fields(strings.ReplaceAll(listed, "-1.el9", "")), func(p string) bool { return strings.HasPrefix(p, "toy-release") })
	if got := strings.Join(slices.Sorted(slices.Values(all)), " "); got != want {
		m.T.Fatalf("the packages are\n  %s\nand not\n  %s", got, want)
	}
}

// promised returns all that the kind's undo restores: rpm's database with its keys, the reasons, the packages' files, and the unit.
func promised(m *machine.Machine) string {
	m.T.Helper()
	return strings.Join(m.Packages(), "\n") + "\n" + m.Sh(`find /etc/shop /usr/share/shop /usr/share/toys/* /usr/bin/shop -printf '%p %m %u\n' -type f -exec cat {} \; 2>/dev/null | sort
systemctl is-enabled shop.service 2>/dev/null || true; systemctl is-active shop.service || true`)
}

func wantAsFound(m *machine.Machine, when, found string) {
	m.T.Helper()
	if now := promised(m); now != found {
		m.T.Fatalf("%s, the host has\n%s\nand not\n%s", when, now, found)
	}
}

// applyText applies a scroll, and returns the plan and the report.
func applyText(m *machine.Machine, scroll string) string {
	m.T.Helper()
	m.Declare(scroll)
	output := m.Apply().Stdout
	m.T.Log(output)
	return output
}

func destroyText(m *machine.Machine) string {
	m.T.Helper()
	output := m.Destroy().Stdout
	m.T.Log(output)
	return output
}

// failingText applies a scroll with the given exit code, and returns all output.
func failingText(m *machine.Machine, code int, scroll string) string {
	m.T.Helper()
	m.Declare(scroll)
	output := m.ApplyFails(code)
	m.T.Log(output)
	return output
}
