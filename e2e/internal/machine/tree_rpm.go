package machine

import (
	"embed"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"golem/e2e/internal/harness"
)

//go:embed rpmhost
var rpmHostFiles embed.FS

const (
	// toysDir has the files of rpmhost on such a host.
	toysDir = "/srv/toys"
	// ToyKey is the public key that signed the toy packages. A new host has not imported it.
	ToyKey = "/etc/pki/rpm-gpg/RPM-GPG-KEY-toys"
)

const installDnf = `umask 022
printf '#!/bin/sh\nexit 101\n' >/usr/sbin/policy-rc.d
chmod 755 /usr/sbin/policy-rc.d
apt-get install --yes --no-install-recommends -o APT::Cache-HashTableSize=196613 \
	dnf dnf-plugins-core rpm createrepo-c gpg gpg-agent netbase sudo firewalld
rm /usr/sbin/policy-rc.d
`

var rpmTree = sync.OnceValues(func() (string, error) {
	recipe := []any{installDnf}
	err := eachRPMHostFile(func(name string, text []byte) error {
		recipe = append(recipe, name, string(text))
		return nil
	})
	if err != nil {
		return "", err
	}
	return CachedOver("rpm", func(base, tree string) error { return TreeOver(base, tree, makeRPMLikeness) }, recipe...)
})

func eachRPMHostFile(visit func(name string, text []byte) error) error {
	names, err := fs.Glob(rpmHostFiles, "rpmhost/*")
	if err != nil {
		return err
	}
	for _, name := range names {
		text, err := rpmHostFiles.ReadFile(name)
		if err != nil {
			return err
		}
		if err := visit(filepath.Base(name), text); err != nil {
			return err
		}
	}
	return nil
}

func copyToys(root string) error {
	dir := filepath.Join(root, toysDir)
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	return eachRPMHostFile(func(name string, text []byte) error { return os.WriteFile(filepath.Join(dir, name), text, 0o755) })
}

func makeRPMLikeness(tree, mirror string) error {
	if err := WithSources(tree, Source(mirror), func() error { return InTree(tree)("sh", "-ec", installDnf) }); err != nil {
		return err
	}
	if err := copyToys(tree); err != nil {
		return err
	}
	// rpm needs /proc, and gpg's agent must end with the script.
	cmd := exec.Command("unshare", "--pid", "--fork", "--mount-proc="+filepath.Join(tree, "proc"), "chroot", tree, "bash", "-e", toysDir+"/likeness.sh")
	cmd.Env = []string{"PATH=/usr/sbin:/usr/bin:/sbin:/bin", "HOME=/root", "LC_ALL=C.UTF-8"}
	return harness.Quiet(cmd)
}

// RPMHost boots a Debian that real dnf 4 and rpm manage. It has AlmaLinux 9's os-release, sshd.service, the group wheel, a
// stopped firewalld, and neither apt nor dpkg. rpm knows only toy-release. The repository "toys" has all files in /srv/rpms:
//
//	shop, shop-libs 1.0, 2.0    a unit, a user, %config and %config(noreplace) in /etc/shop, a generated key, a migration
//	shop-doc, shop-extra 1.0    a weak dependency of shop, and a dependency of shop 2.0
//	addon, clash 1.0            a dependency on shop, and a conflict with it
//	oldtool 1.0, newtool 2.0    newtool obsoletes oldtool
//	epochy 2.0, 1.0             1.0 has the epoch 1
//	toy-kernel 1 to 4           several versions can be installed
//	badpre, badpost 1.0         a scriptlet fails; that of badpreun 1.0 only while /run/refuse exists
//	slow 1.0, 2.0               %post creates /run/slow.began, and waits while /run/slow exists
//	unsigned 1.0                no signature
//
// Each has the release 1.el9 and the architecture noarch. Arguments go to systemd-nspawn.
// Under make test-rhel, the host is a real Enterprise Linux, which has other packages, too.
func RPMHost(t testing.TB, args ...string) *Machine {
	t.Helper()
	if isThrowAway {
		return throwAwayHost(t)
	}
	return bootForServers(t, rpmTree, args)
}

// Publish leaves exactly the named packages, like "shop-1.0", in the repository "toys". Without names, it gets all.
func (m *Machine) Publish(packages ...string) {
	m.T.Helper()
	m.Must(append([]string{toysDir + "/publish"}, packages...)...)
}

// BuildRPM builds and signs /srv/rpms/NAME-VERSION.rpm, for Publish. The spec has the name in %{n}, and the version in %{v}.
func (m *Machine) BuildRPM(name, version, spec string) {
	m.T.Helper()
	m.Write(toysDir+"/story.spec", spec)
	m.Must(toysDir+"/toy", "story", name, version)
	m.Must(toysDir+"/sign", "/srv/rpms/"+name+"-"+version+".rpm")
}

// RPMs returns the sorted entries of rpm's database, like "epochy-1:1.0-1.el9". Imported keys are among them, as gpg-pubkey.
func (m *Machine) RPMs() []string {
	m.T.Helper()
	return slices.Sorted(strings.FieldsSeq(m.Must("rpm", "-qa", "--qf", "%{NAME}-%{EVR}\n")))
}

// rpmLines returns a fingerprint's lines for rpm's database and for dnf's reasons; none on a host without dnf.
func (m *Machine) rpmLines() (lines []string) {
	m.T.Helper()
	if !m.Exists("/usr/bin/dnf") {
		return nil
	}
	for _, name := range m.RPMs() {
		lines = append(lines, "rpm "+name)
	}
	for line := range strings.Lines(m.Must("dnf", "-q", "--disablerepo=*", "repoquery", "--installed", "--qf", "%{name}-%{evr} %{reason}")) {
		lines = append(lines, "reason "+strings.TrimSpace(line))
	}
	return lines
}
