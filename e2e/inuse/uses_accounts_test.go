package inuse

import (
	"encoding/binary"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// usesRules runs rules on one host in use. Each has names of its own, so nothing is tidied but the journal.
func usesRules(t *testing.T, packages []machine.Package, all ...machine.Rule) {
	m := machine.BootInUse(t)
	m.Repo(packages...)
	for _, r := range all {
		m.Must("rm", "-rf", "/var/lib/golem")
		t.Run(r.Name, func(t *testing.T) {
			own := *m
			own.T = t
			r.Test(t, &own)
		})
	}
}

const noWaiting = "policy { stays_up = \"0s\" }\n"

// applyGlyphs applies a scroll that does not wait for its units.
func applyGlyphs(m *machine.Machine, glyphs ...string) {
	m.T.Helper()
	m.Declare(noWaiting + strings.Join(glyphs, "\n") + "\n")
	m.Apply()
}

// tells runs a changing command, and wants some parts in its output, however that is wrapped.
func tells(m *machine.Machine, command string, parts ...string) string {
	m.T.Helper()
	said := m.Golem(0, append(strings.Fields(command), "--auto-approve")...).Stdout
	said = strings.Join(strings.Fields(said), " ")
	harness.SaysAll(m.T, said, parts...)
	return said
}

const destroyWeb, rollBackWeb = "destroy --name web", "rollback --name web"

func unitByHand(m *machine.Machine, name, text string) {
	m.Write("/etc/systemd/system/"+name+".service", text+"\n[Install]\nWantedBy=multi-user.target\n")
	m.Must("systemctl", "enable", "--now", name)
}

func withAccount(name, version string) machine.Package {
	return machine.Package{Name: name, Version: version, Postinst: "id " + name + " || useradd --system " + name}
}

func TestWhoUsesAnAccount(t *testing.T) {
	t.Parallel()
	usesRules(t, []machine.Package{withAccount("counted", ""), withAccount("tried", ""), {Name: "plain"}, {Name: "grows"}},
		machine.Rule{Name: "an account that the host names stays, closed", Test: namedAccountStays},
		machine.Rule{Name: "a failed leaf closes a new user that has got files or a process", Test: failedLeafClosesUser},
		machine.Rule{Name: "a failed leaf removes a new user whose process is about to end", Test: failedLeafAwaitsAShortProcess},
		machine.Rule{Name: "a home stays for another user that has it", Test: sharedHomeStays},
		machine.Rule{Name: "an absent user leaves a primary group, and its uses are named", Test: absentUserInUse},
		machine.Rule{Name: "the account of a try stays for a glyph", Test: triedAccountStays},
		machine.Rule{Name: "a rollback brings the same account back", Test: sameAccountComesBack},
		machine.Rule{Name: "an undo follows what people renamed or removed", Test: undoFollowsPeople},
		machine.Rule{Name: "an account stays while a disk is not mounted", Test: unmountedDiskKeepsAccount},
		machine.Rule{Name: "a destroy searches the disks once, and only for an account", Test: destroySearchesOnce},
		machine.Rule{Name: "the rollback of an upgrade leaves an account in use", Test: upgradedAccountStays},
	)
}

func namedAccountStays(t *testing.T, m *machine.Machine) {
	glyphs := []string{`group "logread" {}`, `user "ada" { groups = ["sudo"] }`}
	for _, name := range strings.Fields("byunit bydropin bycron bysudo byscroll bygroup byprimary unused") {
		glyphs = append(glyphs, `user "`+name+`" { system = true }`)
	}
	applyGlyphs(m, append(glyphs, "access \"/srv/shop\" {\n user = \"unused\"\n perms = \"rx\"\n}")...)
	m.Write("/root/other/main.hcl", noWaiting+"process \"job\" {\n command = [\"/bin/true\"]\n user = \"byscroll\"\n schedule = \"daily\"\n}\n")
	tells(m, "apply /root/other")
	unitByHand(m, "report", "[Service]\nType=oneshot\nUser=byunit\nExecStart=/bin/true\n# User=unused")
	m.Write("/etc/systemd/system/fstrim.service.d/own.conf", "[Service]\nUser=bydropin\n")
	m.Sh(`dpkg-statoverride --update --add root logread 0750 /var/log/apt
		echo '@yearly bycron echo unused' >/etc/cron.d/report
		echo 'bysudo ALL=/bin/echo unused' >/etc/sudoers.d/report
		install -dm700 /srv/payroll; setfacl -m u:ada:rwx /srv/payroll
		useradd -g byprimary -G unused guest
		install -m640 -g bygroup /dev/null /etc/app.env`)
	tells(m, destroyWeb, "dpkg-statoverride", "report.service", "fstrim.service", "/etc/cron.d/report", "/etc/sudoers.d/report", "job.service",
		"the ACL of /srv/payroll", "/etc/app.env", "the primary group of guest", "its group stays for guest")
	m.Sh(`id ada byunit bydropin bycron bysudo byscroll bygroup && ! id unused && getent group logread byprimary && systemctl start report job &&
		useradd eve && ! runuser -u eve ls /srv/payroll && ! runuser -u eve cat /etc/app.env`)
	if groups := m.Must("id", "-Gn", "ada"); strings.Contains(groups, "sudo") {
		t.Errorf("a use has kept a right that golem gave: %s", groups)
	}
}

func failedLeafClosesUser(t *testing.T, m *machine.Machine) {
	const accounts = `group "team" {}
user "heir" { uid = 4567 }
user "busy" { groups = ["sudo"] }
user "outside" { group = "team" }
user "athome" {
  groups          = ["sudo"]
  authorized_keys = ["ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIOMqqnkVzrm0SdG6UOoqKLsabgH5C9okWi0dh2l9GKJl"]
}
`
	m.Sh("install -o 4567 /dev/null /srv/older")
	m.Declare(machine.OneAttempt + accounts +
		`command "work" { run = ["sh", "-c", "install -do outside /srv/work; install -do athome /home/athome/work; ` +
		`systemd-run --unit busy -p Type=exec --uid busy sleep infinity; false"] }`)
	harness.SaysAll(t, m.ApplyFails(3), "closed: /srv/work", "/home/athome/work", "the primary group of outside", "closed: process")
	m.Sh(`test "$(id -Gn busy)" = busy && ! su busy -c true && systemctl stop busy`)
	m.Sh(`! id heir && test "$(stat -c %U /srv/work) $(id -Gn athome)" = "outside athome" && ! su athome -c true && ! test -e /home/athome/.ssh`)

	applyGlyphs(m, accounts)
	m.Settled()
	m.Sh("su athome -c 'test -s ~/.ssh/authorized_keys && id -Gn | grep sudo' && su outside -c cd && rm -r /srv/work /srv/older /home/athome/work")
	m.Destroy()
	m.Sh("! id busy && ! id athome && ! id outside && ! test -e /home/athome && ! test -e /home/outside")
}

func failedLeafAwaitsAShortProcess(_ *testing.T, m *machine.Machine) {
	m.Declare(machine.OneAttempt + `user "brief" {}
command "work" { run = ["sh", "-c", "systemd-run --unit brief -p Type=exec --uid brief sleep 1; false"] }`)
	m.ApplyFails(3)
	m.Sh("if id brief; then exit 1; fi")
}

func sharedHomeStays(_ *testing.T, m *machine.Machine) {
	m.Sh("useradd -d /home/pair earlier")
	applyGlyphs(m, `user "owner" {}`, `user "pair" {}`, `user "second" { home = "/home/pair" }`, `user "former" {}`, `user "keyed" {}`)
	m.Sh("useradd -d /home/owner/ lodger && useradd -d /home/keyed visitor && install -D /etc/hostname /home/keyed/.ssh/authorized_keys")
	m.Declare(noWaiting + `user "latter" { home = "/home/former" }`)
	tells(m, "apply "+machine.Site, "the home of lodger", "home /home/former (created)")
	m.Sh("ls /home/owner/.profile /home/former/.profile /home/keyed/.ssh/authorized_keys && ! id pair && ! test -e /home/pair")
}

func absentUserInUse(_ *testing.T, m *machine.Machine) {
	m.Sh("useradd ex && useradd -g ex mate && echo 'ex ALL=ALL' >/etc/sudoers.d/ex && echo '@yearly true' | crontab -u ex -")
	m.Declare(noWaiting + `user "ex" { ensure = "absent" }`)
	tells(m, "apply "+machine.Site, "its group stays as the primary group of mate", "/etc/sudoers.d/ex names it", "crontabs/ex names it")
	m.Sh(`! id ex && test "$(id -gn mate)" = ex`)
	m.Destroy()
	m.Sh(`test "$(id -gn ex)" = ex`)
}

func triedAccountStays(_ *testing.T, m *machine.Machine) {
	m.Try("t", "apt-get -y install tried")
	m.Golem(0, "adopt", "--name", "web", "user", "tried")
	tells(m, "destroy --name t", "user:tried manages it")
	m.Must("id", "tried")
}

func sameAccountComesBack(t *testing.T, m *machine.Machine) {
	applyGlyphs(m, `group "crew" {}`, `user "bert" { groups = ["crew"] }`)
	m.Sh(`usermod -p '$y$by-hand' -s /bin/bash -c Bert -aG sudo bert && chage -d 19000 -M 90 bert && echo '@yearly true' | crontab -u bert - &&
		install -do bert /var/log/bert && useradd later`)
	const account = "getent passwd bert; getent shadow bert; id bert; crontab -lu bert; stat -c %U /var/log/bert /home/bert"
	before := m.Sh(account)
	m.Destroy()
	m.Sh("! id bert && ! getent group crew")
	tells(m, rollBackWeb, "comes back", "with its password", "joins sudo")
	if after := m.Sh(account); after != before {
		t.Errorf("the account was\n%s\nand is\n%s", before, after)
	}
	m.Settled()
}

func undoFollowsPeople(_ *testing.T, m *machine.Machine) {
	m.Sh("cp /bin/sh /usr/local/bin/oldsh && groupadd -g 4000 old && useradd -g old -s /usr/local/bin/oldsh found")
	applyGlyphs(m, `hostname "template" {}`, `user "carl" { groups = ["sudo"] }`, `user "dora" { groups = ["sudo"] }`,
		"user \"found\" {\n shell = \"/bin/bash\"\n group = \"users\"\n}")
	m.Sh(`usermod -l karl carl && uid=$(id -u dora) && userdel dora && useradd -u $uid -G sudo stranger &&
		rm /usr/local/bin/oldsh && groupdel old && groupadd -g 4000 secrets && hostname clone && echo clone >/etc/hostname`)
	tells(m, destroyWeb, "it is now called karl", "/usr/local/bin/oldsh, is gone", "the gid 4000 is no longer that of old", "renamed the host to clone")
	m.Sh(`test "$(id -Gn karl), $(id -Gn stranger), $(su found -c 'id -gn'), $(hostname)" = "carl, stranger sudo, users, clone"`)
}

func unmountedDiskKeepsAccount(_ *testing.T, m *machine.Machine) {
	applyGlyphs(m, `user "archivist" { system = true }`)
	table := m.Read("/etc/fstab")
	defer m.Write("/etc/fstab", table)
	m.Write("/etc/fstab", table+"LABEL=archive /mnt/archive ext4 nofail 0 2\n")
	tells(m, destroyWeb, "/mnt/archive (the disk is not mounted)")
	m.Must("id", "archivist")
}

func destroySearchesOnce(t *testing.T, m *machine.Machine) {
	m.Must("mkdir", "-p", "/opt/far/away")
	events, err := unix.InotifyInit1(unix.IN_NONBLOCK | unix.IN_CLOEXEC)
	m.Check(err)
	defer unix.Close(events)
	_, err = unix.InotifyAddWatch(events, m.Inside("/opt/far/away"), unix.IN_OPEN|unix.IN_CLOSE) // equal events in a row would merge
	m.Check(err)
	for want, glyphs := range [][]string{{`apt "plain" {}`}, {`group "one" {}`, `user "two" {}`, `apt "counted" {}`, `user "three" {}`}} {
		applyGlyphs(m, glyphs...)
		m.Destroy()
		buffer, searches := make([]byte, 4096), 0
		size, _ := unix.Read(events, buffer) // it fails if there is no event
		for at := 0; at < size; at += unix.SizeofInotifyEvent {
			if binary.NativeEndian.Uint32(buffer[at+4:])&unix.IN_OPEN != 0 {
				searches++
			}
		}
		if searches != want {
			t.Errorf("%v: %d searches, want %d", glyphs, searches, want)
		}
	}
	m.Sh("! getent group one && ! id two && ! id counted && ! id three")
}

func upgradedAccountStays(_ *testing.T, m *machine.Machine) {
	m.Must("apt-get", "-y", "install", "grows")
	m.Repo(withAccount("grows", "2.0"))
	tells(m, "upgrade")
	unitByHand(m, "grown", "[Service]\nType=oneshot\nUser=grows\nExecStart=/bin/true")
	tells(m, "rollback --upgrade", "user grows", "grown.service runs as it")
	m.Has("grows=1.0")
	m.Must("systemctl", "start", "grown")
}
