package rpm

import (
	"fmt"
	"path"
	"strings"

	"golem/e2e/internal/machine"
)

// toySpec returns the spec of a package with the given tags, and lines of %files like "%config /etc/a". Each file holds the version.
func toySpec(tags string, files ...string) string {
	install := ""
	for _, line := range files {
		file := line[strings.Index(line, "/"):]
		install += fmt.Sprintf("mkdir -p %%{buildroot}%s\n", path.Dir(file))
		if !strings.HasPrefix(line, "%dir") {
			install += fmt.Sprintf("echo %%{v} >%%{buildroot}%s\n", file)
		}
	}
	return specHeader + tags + "\n%description\n%install\n" + install + "%files\n" + strings.Join(files, "\n") + "\n"
}

// toyModules adds module streams like "node:20" to the repository. Each has the package of that name and version.
// The stream that ends with a star is its module's default.
func toyModules(m *machine.Machine, streams ...string) {
	m.T.Helper()
	var yaml strings.Builder
	for _, text := range streams {
		text, isDefault := strings.CutSuffix(text, "*")
		name, stream, _ := strings.Cut(text, ":")
		fmt.Fprintf(&yaml, `---
document: modulemd
version: 2
data: {name: %s, stream: "%s", version: 1, context: c0ffee00, arch: noarch, summary: toy, description: toy,
  license: {module: [MIT]}, artifacts: {rpms: ["%[1]s-0:%[2]s-1.el9.noarch"]}}
`, name, stream)
		if isDefault {
			fmt.Fprintf(&yaml, "---\ndocument: modulemd-defaults\nversion: 1\ndata: {module: %s, stream: %q}\n", name, stream)
		}
	}
	m.Write("/root/modules.yaml", yaml.String())
	m.Sh("modifyrepo_c --mdtype=modules /root/modules.yaml /srv/repo/repodata")
}

// toyKey makes a key whose primary key cannot sign, like that of AlmaLinux 8, and exports it to /root/vendor.asc. It returns the
// primary key's fingerprint.
func toyKey(m *machine.Machine) string {
	m.T.Helper()
	return strings.TrimSpace(m.Sh(`export GNUPGHOME=/root/toy-gnupg; mkdir -m 700 $GNUPGHOME
gpg -q --batch --passphrase '' --quick-generate-key vendor@example.invalid rsa2048 cert never 2>/dev/null
fingerprint=$(gpg -q --list-keys --with-colons 2>/dev/null | awk -F: '/^fpr/ { print $10; exit }')
gpg -q --batch --passphrase '' --quick-add-key $fingerprint rsa2048 sign never
gpg --armor --export >/root/vendor.asc; gpgconf --kill gpg-agent; echo $fingerprint`))
}

// toySign replaces the signatures of packages like "tool-1" by those of toyKey.
func toySign(m *machine.Machine, packages ...string) {
	m.T.Helper()
	m.Sh(`export GNUPGHOME=/root/toy-gnupg; cd /srv/rpms; set -- ` + strings.Join(packages, ".rpm ") + `.rpm
rpmsign --delsign "$@"; rpmsign -D '_gpg_name vendor@example.invalid' -D '__gpg /usr/bin/gpg' --addsign "$@" 2>&1; gpgconf --kill gpg-agent`)
}

// wantRPMs wants exactly the given output of rpm --query for some names, like "db-1".
func wantRPMs(m *machine.Machine, names, want string) {
	m.T.Helper()
	if got := strings.Join(strings.Fields(m.Sh("rpm -qa --qf '%{NAME}-%{VERSION}\\n' "+names+" | sort")), " "); got != want {
		m.T.Fatalf("of %s, the host has %q, and not %q", names, got, want)
	}
}
