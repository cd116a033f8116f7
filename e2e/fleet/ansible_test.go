package fleet

import (
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/steady"
)

func TestAnsiblesOctalModesAndWordsForTrueKeepTheirMeaning(t *testing.T) {
	t.Parallel()
	steady.NeedPrograms(t, "ansible-inventory", "ansible-config")
	o := newOffice(t, "web1")
	o.files("hosts.ini", "[web]\nweb1 tls=yes debug=Off own=0o600\n", "group_vars/web.yml", `mode: &usual 0640
again: *usual
limit: 416
bits: 0640
dirs: [{path: /d, mode: 0750, made: "yes"}]
unsure: maybe
url: "https://{{ name }}"
`, "main.hcl", `variable "mode" { type = string }
variable "again" { type = string }
variable "own" { type = string }
variable "limit" { type = string }
variable "bits" { type = number }
variable "tls" { type = bool }
variable "debug" { type = bool }
variable "dirs" { type = list(object({ path = string, mode = string, made = bool })) }
file "/etc/f" {
  mode    = var.mode
  content = jsonencode([var.mode, var.again, var.own, var.limit, var.bits, var.tls, var.debug, var.dirs, hosts.web1.vars.mode])
}
`)
	o.apply(0, "web1", "--inventory", "hosts.ini")
	o.has("web1", "etc/f", `["0640","0640","0600","416",416,true,false,[{"made":true,"mode":"0750","path":"/d"}],"0640"]`)

	listed := o.want(0, "web1", "--inventory", "hosts.ini", "hosts", "--vars").Stdout
	harness.SaysAll(t, listed, `mode hosts.ini "0640"`, "url is omitted: it has a Jinja template")

	o.files("main.hcl", "variable \"mode\" {}\nvariable \"unsure\" { type = bool }\nfile \"/etc/f\" { content = \"0${var.mode}${var.unsure}\" }\n")
	refused := o.apply(3, "web1", "--inventory", "hosts.ini")
	harness.SaysAll(t, refused.Stdout+refused.Stderr,
		`"mode", from group_vars/web.yml: Ansible reads 0640 as the number 416. Quote it there, as in mode: "0640"`,
		`"maybe", from group_vars/web.yml, is given`)
}

// notesLogin stands in for ssh. It notes the login that OpenSSH makes of its arguments, and whether the command has sudo.
const notesLogin = `#!/bin/sh
/usr/bin/ssh -F /dev/null -G "$@" | grep -E '^(user|hostname|port|proxyjump) ' | sort | tr '\n' ' ' >>../seen
case "$*" in *sudo*) echo sudo ;; *) echo plain ;; esac >>../seen
exit 255
`

func TestGolemLogsInAsAnsibleDoes(t *testing.T) {
	t.Parallel()
	steady.Slow(t, "it starts Ansible many times")
	steady.NeedPrograms(t, "ansible", "ansible-inventory", "ansible-config", "/usr/bin/ssh")
	o := newOffice(t)
	o.program("bin/ssh", notesLogin)
	o.files("ansible.cfg", "[defaults]\nremote_user = dep\nremote_port = 2222\n[privilege_escalation]\nbecome = true\n"+
		"[ssh_connection]\nssh_common_args = -o ProxyJump=gate\n",
		"hosts.ini", "bare ansible_host=one\nown ansible_user=ada ansible_port=22 ansible_become=no\n"+
			"both ansible_user=new ansible_ssh_user=old ansible_host=new ansible_ssh_host=old ansible_port=1 ansible_ssh_port=2\n")
	loginOf := func(cmd *exec.Cmd) string {
		o.Write("seen", "")
		o.Finish(cmd)
		return regexp.MustCompile(`hostname .*`).FindString(o.Read("seen")) // Ansible first calls ssh without a host
	}
	for _, c := range []struct{ host, env, want string }{
		{"bare", "", "hostname one port 2222 proxyjump gate user dep sudo"},
		{"own", "", "hostname own port 22 proxyjump gate user ada plain"},
		{"both", "", "hostname old port 2 proxyjump gate user old sudo"},
		{"bare", "ANSIBLE_REMOTE_USER=eve", "hostname one port 2222 proxyjump gate user eve sudo"},
	} {
		o.Env = append(strings.Fields(c.env), "LC_ALL=C.UTF-8")
		golem := o.on(c.host, "--inventory", "hosts.ini", "history")
		ansible := exec.Command("ansible", "--inventory=hosts.ini", "--module-name=raw", "--args=true", c.host)
		ansible.Dir, ansible.Env = golem.Dir, golem.Env
		if got := loginOf(ansible); got != c.want {
			t.Errorf("Ansible logs in to %s with %q, want %q", c.host, got, c.want)
		}
		login, _ := strings.CutSuffix(c.want, " sudo")
		login, isPlain := strings.CutSuffix(login, " plain")
		harness.Says(t, loginOf(golem), login)
		listed := o.want(0, c.host, "--inventory", "hosts.ini", "hosts", "--json").Stdout
		if becomes := regexp.MustCompile(`"sudo": ?true`).MatchString(listed); becomes == isPlain {
			t.Errorf("%s should have %q:\n%s", c.host, c.want, listed)
		}
	}
	o.files("ansible.cfg", "[privilege_escalation]\nbecome = true\nbecome_method = su\n")
	harness.Says(t, o.want(1, "bare", "--inventory", "hosts.ini", "history").Stderr, "golem uses only sudo; ansible.cfg sets that")
}
