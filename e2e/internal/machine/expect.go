package machine

import (
	"regexp"
	"strings"

	"golem/e2e/internal/harness"
)

// Settled wants a plan that finds nothing to do.
func (m *Machine) Settled() {
	m.T.Helper()
	harness.Says(m.T, m.Plan(), "No changes.")
}

// SameButTimes wants the machine as it was, but for the times of files: a package that
// is unpacked again has new ones.
func (m *Machine) SameButTimes(when string, want []string) {
	m.T.Helper()
	if diff := harness.Difference(WithoutTimes(want), WithoutTimes(m.Print())); diff != "" {
		m.T.Errorf("%s, the host is not as it was:\n%s", when, diff)
	}
}

// Has wants packages installed in these versions, "name=version", or not at all, "name-".
func (m *Machine) Has(packages ...string) {
	m.T.Helper()
	for _, p := range packages {
		name, version, there := strings.Cut(p, "=")
		want := ""
		if there {
			want = "install ok installed " + version
		}
		got := strings.Replace(m.Installed(strings.TrimSuffix(name, "-")), "hold ok", "install ok", 1)
		if got != want && (there || got != "unknown ok not-installed") { // a name that another mentions
			m.T.Errorf("%s is %q, want %q", name, got, want)
		}
	}
}

// Holds wants a file with a text.
func (m *Machine) Holds(file, want string) {
	m.T.Helper()
	if !m.Exists(file) {
		m.T.Errorf("%s is gone, want %q", file, want)
	} else if got := m.Read(file); got != want {
		m.T.Errorf("%s has %q, want %q", file, got, want)
	}
}

// WithoutTimes is a fingerprint without the times of files, which are new with every apply.
func WithoutTimes(lines []string) []string {
	out := make([]string, len(lines))
	for i, line := range lines {
		before, after, found := strings.Cut(line, " mtime ")
		if _, rest, ok := strings.Cut(after, " "); found && ok {
			line = before + " " + rest
		}
		out[i] = line
	}
	return out
}

// Network is what the machine's own part of the kernel is set to.
func (m *Machine) Network() string {
	m.T.Helper()
	moves := regexp.MustCompile(`(?m)^net\.(netfilter\.nf_conntrack_count|ipv4\.tcp_fastopen_key|.*\.stable_secret).*\n`)
	return moves.ReplaceAllString(m.Must("sysctl", "-a", "-r", "^net"), "")
}

// SshdSettings returns the output of sshd -T in lower case. Its keywords have capitals since OpenSSH 10.5.
func (m *Machine) SshdSettings() string {
	m.T.Helper()
	return strings.ToLower(m.Must("sshd", "-T"))
}
