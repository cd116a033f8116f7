package effect

import (
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
	"golem/e2e/steady"
)

// onlyPAMAndCron disables the host's other checks, which take longer.
func onlyPAMAndCron(m *machine.Machine) {
	m.Write("/etc/golem/golem.hcl", `policy { ignore_checks = ["[^c]*", "ca-bundle", "config:[^pc]*"] }`+"\n")
	m.T.Cleanup(func() { m.Must("rm", "/etc/golem/golem.hcl") })
}

// agrees writes each text to a file, and wants golem's checks to fail exactly if the file's real reader does.
func agrees(m *machine.Machine, path string, reader []string, texts ...string) {
	onlyPAMAndCron(m)
	for _, text := range texts {
		m.Write(path, text+"\n")
		if own, other := m.Run("golem", "check", "--host"), m.Run(reader...); (own.Code == 0) != (other.Code == 0) {
			m.T.Errorf("for %q, %s exits with %d: %s\ngolem says: %s%s", text, reader[0], other.Code, other.Stderr, own.Stdout, own.Stderr)
		}
	}
	m.Write(path, "")
}

func testPAMAgrees(_ *testing.T, m *machine.Machine) {
	m.Sh(`printf '@include trial\nauth required pam_permit.so\nauth required pam_permit.so\n' >/etc/pam.d/su`)
	agrees(m, "/etc/pam.d/trial", []string{"su", "-c", "true"},
		"AUTH Required pam_permit.so # a comment", "-auth [optional] pam_permit.so [a b]", "auth \\\n# why\n\trequired \\ \n pam_permit.so",
		"auth required pam_permit.so \\\n\n debug", "auth required pam_permit.so \\\n# debug\nauth required pam_permit.so",
		"auth [ success = 1 default=ignore ]pam_permit.so", "auth success=ok pam_permit.so", "account substack common-account",
		"auht required pam_permit.so", "auth requird pam_permit.so", "auth required", "auth pam_permit.so", "auth required # pam_permit.so",
		"auth [success=ok pam_permit.so", "auth [succes=ok] pam_permit.so", "auth [success=0] pam_permit.so", "auth [success=OK] pam_permit.so",
		"auth [success=ok,default=bad] pam_permit.so", "include common-auth", "\r")
}

func testCronAgrees(_ *testing.T, m *machine.Machine) {
	const crontab = "/var/spool/cron/crontabs/daemon"
	agrees(m, crontab, []string{"crontab", "-u", "nobody", crontab},
		"59 23 31 12 7 :\n\t*/90 1-5/2,07 1 JAN-mar Sun,fri :\n0 22-2 * * 5#2 :\n@midnight a=b", "A = b c\n'B c'=\"\"\nC=it's", "MAILTO=",
		"60 * * * * :", "0 0 0 * * :", "0 0 * 13 * :", "0 0 * * 8 :", "0 0 * * monday :", "5/10 * * * * :", "*/0 * * * * :",
		"1, * * * * :", "1- * * * * :", "0 0 ? * * :", "* * * * * * :", "@Daily :", `A="b" # why`, "export A=b",
		"@daily "+strings.Repeat(":", 998), "@daily "+strings.Repeat(":", 999))
}

func TestThePAMAndCronFilesOfAHundredPackagesRaiseNoAlarm(t *testing.T) {
	steady.Chores.Only(t, "it fetches a hundred packages")
	m := machine.BootWithShippedFiles(t)
	m.Must("apt-get", "install", "-y", "cron")
	files := strings.Fields(m.Sh("cd /srv/shipped; find etc/pam.d etc/cron* etc/security/limits* -type f"))
	t.Log(len(files), "files:", files)
	harness.SaysAll(t, strings.Join(files, " "), "pam.d/vsftpd", "pam.d/dovecot", "cron.d/certbot", "cron.d/sysstat", "limits.conf")
	var glyphs []string
	for _, name := range files {
		mode := strings.TrimSpace(m.Sh("rm -f /" + name + "; stat -c %04a /srv/shipped/" + name))
		glyphs = append(glyphs, `file "/`+name+`" {`, `source = "/srv/shipped/`+name+`"`, `mode = "`+mode+`"`, "}")
	}
	declare(m, "", glyphs...)
	plan(m).warns()
	apply(m, 0).warns()
	harness.SaysAll(t, m.Golem(0, "check", "--host", "--json").Stdout, "config:pam", "config:cron")
}
