package modules

import (
	"cmp"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

func TestGolemAgreesWithSshdOnWhoCanLogIn(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	m.AddModules("sshd")
	d := newDesk(m)
	addSudoer(m, "ada")
	m.Sh(withoutSocket + `; cd /srv/desk; ssh-keygen -q -t rsa -b 1024 -N '' -f short; install -d -o ada /home/ada/.ssh '/etc/ssh/our keys'
mkdir /etc/systemd/system/ssh.service.d; printf '[Unit]\nStartLimitIntervalSec=0\n' >/etc/systemd/system/ssh.service.d/often.conf; systemctl daemon-reload`)
	key, short := d.key("ada"), d.key("short")
	const config, keys = "/etc/ssh/sshd_config.d/10-own.conf", "/home/ada/.ssh/authorized_keys"
	m.Write("/etc/ssh/our keys/ada", key+"\n")
	m.Sh("chown root '/etc/ssh/our keys'; cd /srv/desk; ssh-keygen -k -f ada.krl ada.pub; ssh-keygen -k -f short.krl short.pub; chmod 644 *.krl")

	type row struct{ config, line, key, before, doubt string }
	rows := []row{
		{},
		{line: short, key: "short"},
		{line: short, key: "short", config: "PubkeyAcceptedKeyTypes ssh-ed25519"},
		{line: strings.Replace(short, "ssh-rsa", "rsa-sha2-512", 1), key: "short"},
		{config: "Match User ada\nPubkeyAcceptedKeyTypes -ssh-ed*"},
		{line: key[:50]},
		{line: `expiry-time="20200101" ` + key},
		{line: `no-pty,EXPIRY-TIME="209901011200",environment="A=command=" ` + key},
		{line: `principals="ada" ` + key},
		{line: "cert-authority " + key, doubt: "only certificates"},
		{line: "no-ptty " + key, doubt: "no-ptty"},
		{config: "RevokedKeys /srv/desk/ada.krl"},
		{config: "RevokedKeys /srv/desk/short.krl"},
		{config: "RevokedKeys /srv/desk/missing"},
		{config: "AuthorizedKeysFile .ssh/authorized_k*"},
		{config: `AuthorizedKeysFile "/etc/ssh/our keys/%u"`},
		{config: "AuthenticationMethods publickey,publickey"},
		{config: "ForceCommand /bin/false"},
		{config: "ForceCommand echo no", doubt: "ForceCommand"},
		{config: "ChrootDirectory /srv", doubt: "ChrootDirectory"},
		{config: "MaxSessions 0"},
		{config: "MaxAuthTries 0"},
		{before: "chage -E 0 ada"},
		{before: "chage -E 0 ada", config: "UsePAM no"},
		{before: "chage -d 2020-01-01 -M 30 -I 7 ada"},
	}
	// Debian 11 knows neither of these settings, and Debian 13 has both. OpenSSH 10.0 makes no DSA keys.
	for _, r := range []row{{line: short, key: "short", config: "RequiredRSASize 2048"}, {config: "RefuseConnection yes"}} {
		if m.Run("sshd", "-T", "-o", r.config).Code == 0 {
			rows = append(rows, r)
		}
	}
	if m.Run("ssh-keygen", "-q", "-t", "dsa", "-N", "", "-f", "/srv/desk/dsa").Code == 0 {
		rows = append(rows, row{line: d.key("dsa"), key: "dsa"})
	}
	for _, r := range rows {
		m.Write(keys, cmp.Or(r.line, key)+"\n")
		m.Write(config, "PasswordAuthentication no\n"+r.config+"\n")
		m.Sh("chage -E -1 -M -1 -I -1 ada; systemctl restart ssh; " + r.before)
		isOpen := m.Run(d.ssh(login{user: "ada", key: cmp.Or(r.key, "ada")}, "id -un")...).Stdout == "ada\n"
		said := m.Run("golem", "for-module", "admins", "can-log-in", "ada")
		isInDoubt := strings.Contains(said.Stderr, "cannot tell")
		if (said.Code == 0) != isOpen || isInDoubt != (r.doubt != "") || !strings.Contains(said.Stderr, r.doubt) {
			t.Errorf("%+v: the login works: %t, and golem exits %d: %s", r, isOpen, said.Code, said.Stderr)
		}
	}

	// The caller has a password, and a key that sshd refuses.
	m.Sh("chage -E -1 -M -1 -I -1 ada; rm " + config + "; systemctl restart ssh")
	m.Write(keys, `from="203.0.113.7" `+key+"\n")
	m.Declare(hurried + useModule("sshd"))
	harness.SaysAll(t, oneLine(d.applies(login{user: "ada"}, 3)), "This would lock ada out", "admits no login from "+machine.ClientAddress)
	d.logsIn(login{user: "ada"})
}
