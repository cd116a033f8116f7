package files

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"gopkg.in/ini.v1"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
	"golem/e2e/steady"
)

// An askedProgram is a copy of the file that Debian ships for a program, with a key of each type.
type askedProgram struct {
	name, path string
	// prepare is a script that makes the file, and gives the list its first two words. FILE stands for the path.
	prepare string
	// ask is a script that prints the value of the setting "$1". go-ini has none, since it runs in the test.
	ask               string
	text, truth, list string    // the keys; a program may lack the last two
	isOneWord         bool      // the text is one word of a line, so the scroll has it in a list
	manual            []string  // texts from the program's manual, which golem must not refuse
	squeezes          bool      // the program prints several blanks as one
	truths            [2]string // how the program prints true and false
	words             []string
	separators        string // what the program splits its printed list at
}

const askPostgres = `cd /; echo "SHOW $1" | runuser -u postgres -- /usr/lib/postgresql/*/bin/postgres --single -c config_file=FILE -c external_pid_file=/tmp/pid |
sed -n 's/^\t 1: [a-z_]* = "\(.*\)"\t(typeid.*/\1/p'`

var askedPrograms = []askedProgram{
	{
		name: "sshd", path: "/srv/asked/sshd_config", prepare: `cp /etc/ssh/sshd_config FILE; printf 'AllowUsers ada\nAllowUsers\told\n' >>FILE`,
		ask:  `sshd -T -f FILE | sed -n "s/^$1 //Ip"`,
		text: "ChrootDirectory", isOneWord: true, manual: []string{"/home/%u"}, truth: "X11Forwarding", truths: [2]string{"yes", "no"},
		list: "AllowUsers", words: []string{"ada", "old", "bea", "*@10.0.0.0/8"}, separators: "\n",
	},
	{
		name: "ssh", path: "/srv/asked/ssh_config", prepare: `cp /etc/ssh/ssh_config FILE; echo 'Ciphers aes128-ctr,aes256-ctr' >>FILE`,
		ask:  `ssh -T -G -F FILE example | sed -n "s/^${1#*.} //Ip"`,
		text: "Host *.BindInterface", isOneWord: true, manual: []string{"eth0"}, truth: "Host *.HashKnownHosts", truths: [2]string{"yes", "no"},
		list: "Host *.Ciphers", words: []string{"aes128-ctr", "aes256-ctr", "aes192-ctr", "aes256-gcm@openssh.com"}, separators: ",",
	},
	{
		name: "php", path: "/srv/asked/php.ini", prepare: `sed 's/^disable_functions =.*/& exec,system/' /etc/php/*/cli/php.ini >FILE`,
		ask:  `php -n -c FILE -r 'echo ini_get($argv[1]), "\n";' "$1"`,
		text: "session.save_path", manual: []string{"N;MODE;/path", "/var/lib/php/sessions", `c:\php\sessions`}, truth: "session.use_strict_mode", truths: [2]string{"1", "0"},
		list: "disable_functions", words: []string{"exec", "system", "passthru", "popen"}, separators: ", ",
	},
	{
		name: "postfix", squeezes: true, path: "/etc/postfix-asked/main.cf",
		prepare: `cp /usr/share/postfix/main.cf.debian FILE; : >/etc/postfix-asked/master.cf
 printf 'mynetworks = 127.0.0.0/8,\n# why\n\t[::1]/128\n' >>FILE`,
		ask:  `postconf -c "$(dirname FILE)" -h "$1"`,
		text: "smtpd_banner", manual: []string{"$myhostname ESMTP $mail_name", "${stress?{10}:{300}}s"}, truth: "biff", truths: [2]string{"yes", "no"},
		list: "mynetworks", words: []string{"127.0.0.0/8", "[::1]/128", "10.0.0.0/8", "!192.168.0.1"}, separators: ", ",
	},
	{
		name: "postgresql", path: "/srv/asked/postgresql.conf",
		prepare: `grep -v '^include_dir\|^ssl' /etc/postgresql/*/main/postgresql.conf >FILE; echo "shared_preload_libraries = 'auth_delay,auto_explain'" >>FILE`,
		ask:     askPostgres,
		text:    "log_line_prefix", manual: []string{"%m [%p] %q%u@%d ", `"$user", public`, `copy "%p" "C:\\server\\archivedir\\%f"`}, truth: "log_connections", truths: [2]string{"on", "off"},
		list: "shared_preload_libraries", words: []string{"auth_delay", "auto_explain", "passwordcheck", "pg_stat_statements"}, separators: ",",
	},
	{
		name: "systemd", path: "/etc/systemd/system/asked.service",
		prepare: `sed 's/^Description=.*/&\nBefore=a.target\nBefore=b.target/' /lib/systemd/system/e2scrub_all.service >FILE`,
		ask:     `[ "$1" != Unit.Description ] || systemctl daemon-reload; systemctl show -P "${1#*.}" asked.service | sed 's/shutdown.target//'`,
		text:    "Unit.Description", manual: []string{"Apache2 Web Server"}, truth: "Service.PrivateTmp", truths: [2]string{"yes", "no"},
		list: "Unit.Before", words: []string{"a.target", "b.target", "c.target", "d.target"}, separators: " ",
	},
	{
		name: "git", path: "/srv/asked/gitconfig", prepare: `git init -q /tmp/asked; cp /tmp/asked/.git/config FILE`,
		ask:  `case $1 in core.bare) bool=--bool;; esac; git config --file FILE $bool "$1"`,
		text: "remote.a.b.url", manual: []string{`"ssh" for kernel.org`, "!gitk --all --not ORIG_HEAD"}, truth: "core.bare", truths: [2]string{"true", "false"},
	},
	{
		name: "samba", path: "/srv/asked/smb.conf", prepare: `sed 's/^.global.$/&\n   hosts allow = a.example, b.example/' /etc/samba/smb.conf >FILE`,
		ask:  `testparm -s --section-name="${1%%.*}" --parameter-name="${1#*.}" FILE 2>/dev/null`,
		text: "printers.comment", manual: []string{"Fred's Files"}, truth: "homes.read only", truths: [2]string{"Yes", "No"},
		list: "global.hosts allow", words: []string{"a.example", "b.example", "150.203.", "@foonet"}, separators: ", ",
	},
	{
		name: "pam_env", path: "/etc/environment", prepare: `echo 'CDPATH="/usr:/srv"' >>FILE`,
		ask:  `su -c "printenv $1"`,
		text: "TOKEN", manual: []string{"http://proxy:3128/", "it's $5"},
		list: "CDPATH", words: []string{"/usr", "/srv", "/opt", "/a=b"}, separators: ":",
	},
	{
		name: "go-ini", path: "/srv/asked/grafana.ini",
		prepare: `printf '[security]\n;admin_password = admin\n;cookie_secure = false\n[auth]\n[auth.github]\nscopes = user:email,read:org ; why\n' >FILE`,
		text:    "security.admin_password", manual: []string{"#password;", "Xy7#kq;9z"}, truth: "security.cookie_secure", truths: [2]string{"true", "false"},
		list: "auth.github.scopes", words: []string{"user:email", "read:org", "repo", "a#b"}, separators: ", ",
	},
}

// drawText returns a text of the characters that mean something to some program.
func drawText(r *rand.Rand) string {
	pieces := []string{"a", "Xy7", "b.c", "#", ";", " ", "  ", `"`, "'", "$", "${x}", `\`, "=", ",", "`", ":", "é"}
	var text strings.Builder
	for range 2 + r.IntN(4) {
		text.WriteString(pieces[r.IntN(len(pieces))])
	}
	return text.String()
}

// answer returns the value of a key as the program reads it.
func (p askedProgram) answer(m *machine.Machine, key string) string {
	if p.ask != "" {
		a := m.Run("sh", "-ec", strings.ReplaceAll(p.ask, "FILE", p.path), "sh", key)
		return strings.TrimSuffix(cmp.Or(a.Stdout, a.Stderr), "\n")
	}
	file, err := ini.Load([]byte(m.Read(p.path)))
	m.Check(err)
	dot := strings.LastIndexByte(key, '.')
	return file.Section(key[:dot]).Key(key[dot+1:]).Value()
}

func (p askedProgram) entry(key, wish string) string {
	return fmt.Sprintf("entry %q {\n  key = %q\n  %s\n}\n", p.path, key, wish)
}

// try applies a text, and a drawn truth value and words. It reports whether golem refused the text.
func (p askedProgram) try(t *testing.T, m *machine.Machine, r *rand.Rand, text string) (refused bool) {
	value := spelledHCL(text)
	if p.isOneWord {
		value = "[" + value + "]"
	}
	scroll, truth := p.entry(p.text, "value = "+value), r.IntN(2)
	if p.truth != "" {
		scroll += p.entry(p.truth, fmt.Sprintf("value = %t", truth == 0))
	}
	var words []string
	if p.list != "" {
		gone, added := r.IntN(2), p.words[2+r.IntN(2)]
		words = []string{p.words[1-gone], added}
		scroll += p.entry(p.list, "absent = true\n  word = "+spelledHCL(p.words[gone])) + p.entry(p.list, "word = "+spelledHCL(added))
	}
	before := m.Read(p.path)
	m.Declare(scroll)
	if a := m.Run(append([]string{"golem"}, machine.ApplySite...)...); a.Code != 0 {
		if a.Code != 1 || m.Read(p.path) != before || slices.Contains(p.manual, text) {
			t.Errorf("%s: exit %d for\n%s%s%s", p.name, a.Code, scroll, a.Stdout, a.Stderr)
		}
		return true
	}
	if p.squeezes {
		text = strings.Join(strings.Fields(text), " ")
	}
	if got := p.answer(m, p.text); got != text {
		t.Errorf("%s reads %q as %q", p.name, text, got)
	}
	if p.truth != "" {
		if got := p.answer(m, p.truth); got != p.truths[truth] {
			t.Errorf("%s reads %t as %q", p.name, truth == 0, got)
		}
	}
	if p.list != "" {
		got := strings.FieldsFunc(p.answer(m, p.list), func(c rune) bool { return strings.ContainsRune(p.separators, c) })
		if !slices.Equal(slices.Sorted(slices.Values(got)), slices.Sorted(slices.Values(words))) {
			t.Errorf("%s reads the words %q, want %q", p.name, got, words)
		}
	}
	return false
}

func TestAProgramReadsADrawnValueOrThePlanRefuses(t *testing.T) {
	t.Parallel()
	m := machine.LargeServerHost(t)
	m.Sh(`printf '#!/bin/sh\nexit 101\n' >/usr/sbin/policy-rc.d; chmod +x /usr/sbin/policy-rc.d
DEBIAN_FRONTEND=noninteractive apt-get satisfy --yes --quiet --no-install-recommends postgresql php-cli samba-common-bin \
  "$(dpkg-deb --field /srv/repo/postfix_*.deb Depends)"
for name in postfix git; do dpkg-deb --fsys-tarfile /srv/repo/${name}_*.deb | tar -x --keep-directory-symlink -C / ./usr; done
mkdir -p /srv/asked /etc/postfix-asked`)
	draws := steady.Tries(6, 20)
	for i, p := range askedPrograms {
		m.Sh(strings.ReplaceAll(p.prepare, "FILE", p.path))
		original, r, refusals := m.Read(p.path), steady.Rand(t, uint64(i)), 0
		for _, text := range p.manual {
			p.try(t, m, r, text)
		}
		for range draws {
			if p.try(t, m, r, drawText(r)) {
				refusals++
			}
		}
		t.Logf("%s: %d of %d drawn texts are refused", p.name, refusals, draws)
		m.Destroy()
		if now := m.Read(p.path); now != original {
			t.Errorf("after destroy, %s is\n%s", p.path, now)
		}
	}
}

func TestAFileThatAPackageBringsDecidesWhatItsEntriesMean(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	m.Repo(machine.Package{Name: "tool", Postinst: `echo DEBUG=no >/etc/default/tool; printf 'jobs:\n- name: a\n- name: b\n' >/etc/tool.yml`})
	const entries = `
entry "/etc/default/tool" {
  key   = "DEBUG"
  value = true
}
entry "/etc/tool.yml" {
  for_each = toset(["b", "a"])
  key      = ["jobs", { name = each.key }, "port"]
  value    = 1
}
`
	m.Declare(entries)
	harness.SaysAll(t, m.ApplyFails(1), "does not show which word", "the file is missing")
	m.Declare(`apt "tool" {}` + entries)
	m.Apply()
	m.Holds("/etc/default/tool", "DEBUG=yes\n")
	m.Holds("/etc/tool.yml", "jobs:\n- name: a\n  port: 1\n- name: b\n  port: 1\n")

	m.Declare(`apt "tool" {}` + strings.Replace(entries, `"b", "a"`, `"b", "a", "c"`, 1))
	harness.Says(t, strings.Join(strings.Fields(m.ApplyFails(1)), " "), `no item of "jobs" has name = "c"`)
}
