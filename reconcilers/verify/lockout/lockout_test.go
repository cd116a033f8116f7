package lockout

import (
	"os/user"
	"strings"
	"testing"

	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

func TestARunIsJudgedByItsPathsUnitsPackagesAccountsAndCommands(t *testing.T) {
	const account = "the account deploy"
	for change, want := range map[string]string{
		"path /etc/ssh/sshd_config.d/a.conf":               "sshd",
		"path /etc/ssh/ssh_config.d/a.conf":                "",
		"path /etc/ssh/ssh_known_hosts":                    "",
		"path /etc/systemd/system/ssh.socket.d/port.conf":  "sshd",
		"path /etc/systemd/system/sshguard.service":        "",
		"path /etc/pam.d/sshd":                             "PAM",
		"path /etc/sudoers.d/deploy":                       "sudo",
		"path /etc/nftables.conf":                          "the firewall",
		"path /etc/golem-firewall.nft":                     "the firewall",
		"path /etc/network/interfaces.d/eth1":              "the network",
		"path /etc/networks":                               "",
		"path /etc/nginx/nginx.conf":                       "",
		"path /home/deploy":                                account,
		"path /home/deploy/.ssh/authorized_keys":           account,
		"path /home/deploy/app/index.html":                 "",
		"path /home/ada/.ssh/authorized_keys":              "",
		"user deploy":                                      account,
		"user ada":                                         "",
		"unit wg-quick@wg0.service":                        "the network",
		"unit nginx.service":                               "",
		"package ufw":                                      "the firewall",
		"package openssh-client":                           "",
		"sysctl net.ipv4.conf.all.rp_filter":               "the network",
		"sysctl vm.swappiness":                             "",
		"command /usr/sbin/nft add table inet x":           "the firewall",
		"command echo x >>/etc/sudoers; systemctl try ssh": "sshd, sudo",
		"command sudo -u app ssh db1 true":                 "",
	} {
		sort, resource, _ := strings.Cut(change, " ")
		g := &scrolls.Glyph{Key: scrolls.Key(sort + ":" + resource)}
		if sort == "command" {
			g.Attrs, resource = scrolls.Attrs{"run": resource}, "one"
		}
		turn := &port.Turn{Request: port.Request{Sort: sort, Resource: resource}, Acts: true, Step: &state.Step{Glyphs: []state.StepGlyph{{Key: g.Key, New: g}}}}
		run := Run{Account: &user.User{Username: "deploy", HomeDir: "/home/deploy"}, Turns: []*port.Turn{turn}}
		if got := strings.Join(run.Risk().Subsystems, ", "); got != want {
			t.Errorf("%s touches %q, want %q", change, got, want)
		}
		if turn.Acts = false; len(run.Risk().Subsystems) > 0 {
			t.Errorf("%s is a risk although the host stays as it is", change)
		}
	}
}

func TestAReloadAloneIsARisk(t *testing.T) {
	run := Run{Account: &user.User{Username: "root", HomeDir: "/root"}, Units: []port.UnitEffect{{Do: "reload", Unit: "ssh.service"}}}
	if !run.Risk().HasSSHD() {
		t.Error("a reload of sshd does not count")
	}
}
