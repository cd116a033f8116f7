package machine

import (
	"embed"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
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
	// RealKeys has the signing keys of AlmaLinux, Rocky Linux and EPEL, in the directories alma, rocky and epel. Only EL10 has it.
	RealKeys = "/usr/share/distribution-gpg-keys"
)

const installDnf = `umask 022
printf '#!/bin/sh\nexit 101\n' >/usr/sbin/policy-rc.d
chmod 755 /usr/sbin/policy-rc.d
apt-get install --yes --no-install-recommends -o APT::Cache-HashTableSize=196613 \
	dnf dnf-plugins-core rpm createrepo-c gpg gpg-agent netbase sudo firewalld
rm /usr/sbin/policy-rc.d
`

// unpackRealKeys needs Debian 13.
const unpackRealKeys = `cd /tmp
apt-get download -o APT::Cache-HashTableSize=196613 distribution-gpg-keys
dpkg-deb --fsys-tarfile distribution-gpg-keys_*.deb | tar -C / -x ./usr/share/distribution-gpg-keys/alma \
	./usr/share/distribution-gpg-keys/rocky ./usr/share/distribution-gpg-keys/epel
rm distribution-gpg-keys_*.deb
`

// An EL is a major version of Enterprise Linux.
type EL int

const (
	// EL9 is the Debian of the other hosts. Debian 12 has dnf 4.14 and rpm 4.18.
	EL9 EL = 9
	// EL10 is Debian 13, with dnf 4.23 and rpm 4.20. Its dnf loads no file lists.
	EL10 EL = 10
)

func (el EL) String() string { return fmt.Sprintf("EL%d", int(el)) }

// tree returns the cached tree of the version's host.
func (el EL) tree() (string, error) {
	name, suite, script := "rpm", Suite, installDnf
	base, err := BaseTree()
	if el == EL10 {
		name, suite, script = "rpm-trixie", "trixie", installDnf+unpackRealKeys
	} else if Suite == "bullseye" { // it has no dnf-plugins-core
		suite = "bookworm"
	}
	if el == EL10 || suite != Suite {
		base, err = CachedOver(suite, func(_, tree string) error { return makeTreeOf(suite, tree, nil) })
	}
	if err != nil {
		return "", err
	}
	recipe := []any{script}
	err = eachRPMHostFile(func(name string, text []byte) error {
		recipe = append(recipe, name, string(text))
		return nil
	})
	if err != nil {
		return "", err
	}
	install := func(tree, mirror string) error {
		return el.makeLikeness(tree, "deb "+mirror+" "+suite+" main\n", script)
	}
	return CachedOver(name, func(_, tree string) error { return TreeOver(base, tree, install) }, recipe...)
}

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

func (el EL) makeLikeness(tree, sources, script string) error {
	if err := WithSources(tree, sources, func() error { return InTree(tree)("sh", "-ec", script) }); err != nil {
		return err
	}
	if err := copyToys(tree); err != nil {
		return err
	}
	// rpm needs /proc, and gpg's agent must end with the script.
	cmd := exec.Command("unshare", "--pid", "--fork", "--mount-proc="+filepath.Join(tree, "proc"), "chroot", tree, "bash", "-e", toysDir+"/likeness.sh")
	cmd.Env = []string{"PATH=/usr/sbin:/usr/bin:/sbin:/bin", "HOME=/root", "LC_ALL=C.UTF-8", fmt.Sprintf("el=%d", el)}
	return harness.Quiet(cmd)
}

// Boot boots a Debian that real dnf 4 and rpm manage. It has AlmaLinux's os-release, sshd.service, the group wheel, a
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
// Each has the release 1.el9, on both hosts, and the architecture noarch. Arguments go to systemd-nspawn.
// Under make test-rhel, the host is a real Enterprise Linux, which has other packages, too.
func (el EL) Boot(t testing.TB, args ...string) *Machine {
	t.Helper()
	if isThrowAway {
		return throwAwayHost(t)
	}
	return bootForServers(t, el.tree, args)
}

// RPMHost is EL9.Boot, for a test that needs only one of the hosts.
func RPMHost(t testing.TB, args ...string) *Machine {
	t.Helper()
	return EL9.Boot(t, args...)
}

// OnEachRPMHost runs a story in the subtests EL9 and EL10, one after the other. Under make test-rhel, it runs the story once.
func OnEachRPMHost(t *testing.T, story func(t *testing.T, m *Machine)) {
	t.Helper()
	if isThrowAway {
		story(t, throwAwayHost(t))
		return
	}
	Need(t)
	for _, el := range []EL{EL9, EL10} {
		t.Run(el.String(), func(t *testing.T) { story(t, el.Boot(t)) })
	}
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
