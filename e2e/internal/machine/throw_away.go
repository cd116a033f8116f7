package machine

import (
	"os"
	"strings"
	"sync"
	"testing"

	"golem/e2e/internal/harness"
)

// isThrowAway reports whether the tests may use the machine that they run on as their rpm host. make test-rhel says so.
var isThrowAway = os.Getenv("GOLEM_THROW_AWAY") == "yes"

// setUpThrowAway installs the golem in $0, and builds the toys once. It saves the files that stories replace.
const setUpThrowAway = `install -m 755 "$0" /usr/local/bin/golem
[ ! -e /srv/toys/found.tar ] || exit 0
dnf -q versionlock list || dnf -y install 'dnf-command(versionlock)'
for program in rpmbuild rpmsign createrepo_c gpg firewall-cmd sudo ssh; do
	command -v $program || dnf -y install /usr/bin/$program
done
rm -rf /srv/toys/gnupg
bash -e /srv/toys/toys.sh
tar -cf /srv/toys/found.tar /srv/rpms /usr/bin/dnf /etc/yum.repos.d/toys.repo ` + ToyKey

// resetThrowAway removes the journal, the scroll, the toys and all else that a story may have left.
const resetThrowAway = `rm -rf /var/lib/golem /root/site /run/slow /run/slow.began /run/refuse /srv/site /srv/more /etc/other /etc/yum.repos.d/dead.repo
systemctl stop toy-mirror.service || true
systemctl disable --now shop.service || true
toys=$(rpm -qp --nosignature --qf '%{NAME}\n' /srv/rpms/*.rpm | grep -vx toy-release)
installed=$(rpm -qa $toys; rpm -qa gpg-pubkey --qf '%{NAME}-%{EVR} %{SUMMARY}\n' | awk '/toys@/ { print $1 }')
[ -z "$installed" ] || rpm -e --nodeps --noscripts $installed
rm -rf /etc/shop /var/lib/shop /usr/share/toys /srv/rpms
tar -C / -xf /srv/toys/found.tar
! cmp -s /bin/true /usr/bin/dnf5 || rm /usr/bin/dnf5
dnf -q --disablerepo='*' versionlock clear
! getent passwd shop || userdel --force shop
! getent passwd reader || userdel --force --remove reader
systemctl daemon-reload
/srv/toys/publish`

var throwAwayTurn sync.Mutex

// throwAwayHost returns the machine that the tests run on, to one test at a time.
func throwAwayHost(t testing.TB) *Machine {
	t.Helper()
	throwAwayTurn.Lock()
	t.Cleanup(throwAwayTurn.Unlock)
	m := &Machine{T: t, Root: "/", Leader: 1, Dir: t.TempDir(), isOwnHost: true}
	if os.Geteuid() != 0 || m.Exists("/var/lib/dpkg/status") || !m.Exists("/usr/bin/dnf") {
		t.Fatal("GOLEM_THROW_AWAY needs root, on a host that dnf manages")
	}
	if !m.Exists(toysDir) && m.Exists("/var/lib/golem") {
		t.Fatal("this host has a journal in /var/lib/golem, which the stories would delete")
	}
	golem, err := harness.Binary()
	m.Check(err)
	m.Check(copyToys("/"))
	m.Must("sh", "-ec", setUpThrowAway, golem)
	m.Sh(resetThrowAway)
	return m
}

// printOwnHost is Print for a host that others use, too. It has the packages, and the paths that hold still on such a host.
func (m *Machine) printOwnHost() []string {
	m.T.Helper()
	w := &walk{root: m.Inside("/"), names: map[uint64]string{}}
	for dir := range strings.FieldsSeq("/etc /home /opt /usr/bin /usr/lib/systemd/system") {
		m.Check(w.below(dir, foreign))
	}
	return append(w.lines, m.rpmLines()...)
}
