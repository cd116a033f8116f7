package fleet

import (
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/steady"
)

const tellsItsHost = `name = "site"
variable "a" { default = "default" }
variable "b" { default = "default" }
variable "c" { default = "default" }
variable "d" { default = "default" }
variable "e" { default = "default" }
file "/etc/vars" { content = join(" ", [var.a, var.b, var.c, var.d, var.e]) }
file "/etc/host" { content = jsonencode([host.name, host.hostname, host.groups, host.addresses]) }
file "/etc/hosts.json" { content = jsonencode(hosts) }
`

func TestTheInventoryNamesHostsAndRanksTheirVariables(t *testing.T) {
	t.Parallel()
	o := newOffice(t, "web1.example", "web2", "db1", "stranger")
	o.files("site/main.hcl", tellsItsHost, "site/x.auto.vars.hcl", "a = \"auto\"\nb = \"auto\"\n", "db/main.hcl", oneScroll,
		"web1.vars", "d = \"host-file\"\ne = \"host-file\"\nundeclared = 1\n", "given.vars", "e = \"var-file\"\n",
		"golem.hosts.hcl", "\uFEFFgroup \"web\" {\r\n"+`  scroll = "./site"
  vars   = { b = "web", c = "web", undeclared = 1 }
}
group "eu" {
  vars = { c = "eu", d = "eu" }
}
host "web1" {
  address   = "ssh://deploy@web1.example"
  groups    = ["web", "eu"]
  var_files = ["web1.vars"]
}
host "web2" { groups = ["eu", "web"] }
host "db1" { scroll = "db" }
`)
	ended(t, o.apply(0, "@all", "--json"), "web1=settled web2=settled db1=settled")
	o.has("web1.example", "etc/vars", "auto web eu host-file host-file")
	o.has("web2", "etc/vars", "auto web web eu default")
	o.has("web1.example", "etc/host", `["web1","web1.example",["web","eu"],[]]`)
	hosts := `{"db1":{"address":"db1","groups":[],"outputs":{},"vars":{}},` +
		`"web1":{"address":"ssh://deploy@web1.example","groups":["web","eu"],"outputs":{},"vars":{"b":"web","c":"eu","d":"eu","undeclared":1}},` +
		`"web2":{"address":"web2","groups":["eu","web"],"outputs":{},"vars":{"b":"web","c":"web","d":"eu","undeclared":1}}}`
	o.has("web2", "etc/hosts.json", hosts)
	o.has("db1", "etc/one", "1\n")

	ended(t, o.apply(0, "ssh://deploy@web1.example", "--on", "@eu", "--on", "stranger", "--var-file", "given.vars", "--var", "d=flag", "--json", "site"),
		"web1=settled web2=settled stranger=settled")
	o.has("web1.example", "etc/vars", "auto web eu flag var-file")
	o.has("stranger", "etc/host", `["stranger","stranger",[],[]]`)
	harness.Says(t, o.apply(1, "@wbe").Stderr, "--on @wbe: golem.hosts.hcl has no such group hint: did you mean @web?")
	harness.Says(t, o.apply(1, "wbe1").Stderr, "--on wbe1: golem.hosts.hcl has no such host, and the current directory has no scroll hint: did you mean web1?")
	harness.Says(t, o.apply(3, "eu", "site").Stderr, "Could not resolve hostname eu: Name or service not known hint: did you mean @eu?")

	// On the host itself the scroll means the same, and a plan that was remembered does not outlive the inventory.
	local := []string{"apply", "--auto-approve", "--inventory", o.repo + "/golem.hosts.hcl", o.repo + "/site"}
	for range 3 {
		o.there(0, "web2", local...)
	}
	o.has("web2", "etc/vars", "auto web web eu default")
	o.files("golem.hosts.hcl", "host \"web2\" { vars = { e = \"new\" } }\n")
	o.there(0, "web2", local...)
	o.has("web2", "etc/vars", "auto auto default default new")
}

func TestAnsiblesInventoriesWork(t *testing.T) {
	t.Parallel()
	steady.NeedPrograms(t, "ansible-inventory")
	o := newOffice(t, "10.0.0.1", "web2", "db1")
	o.files("main.hcl", tellsItsHost, "group_vars/prod.yml", "a: prod\nb: prod\nansible_become_password: secret\n", "hosts.ini",
		"[web]\nweb1 ansible_host=10.0.0.1 ansible_user=deploy ansible_port=2222 b=own\nweb2\n[db]\ndb1\n[prod:children]\nweb\n")
	ended(t, o.apply(0, "@prod", "--inventory", "hosts.ini", "--json"), "web1=settled web2=settled")
	o.has("10.0.0.1", "etc/vars", "prod own default default default")
	o.has("10.0.0.1", "etc/host", `["web1","10.0.0.1",["prod","web"],[]]`)
	hosts := o.Read("hosts/web2/tree/etc/hosts.json")
	harness.Says(t, hosts, `"address":"ssh://deploy@10.0.0.1:2222"`)
	saysNot(t, hosts, "secret")
}

func TestAnsiblesTemplatesAreRefusedAndItsVaultsAreSensitive(t *testing.T) {
	t.Parallel()
	steady.NeedPrograms(t, "ansible-inventory", "ansible-vault")
	o := newOffice(t, "web1")
	const vault = "group_vars/all/geheim ü.yml"
	o.files("hosts.ini", "web1\n", "sealed.ini", "web1 own=swordfish\n", "password", "open\n", vault, "vault_password: hunter22\n",
		"group_vars/all/vars.yml", "password: '{{ vault_password }}'\nnested: [{a: '{% raw %}'}]\nformat: !unsafe '{{ .Name }}'\n")
	encrypt := exec.Command("ansible-vault", "encrypt", "--vault-password-file=password", vault, "sealed.ini")
	encrypt.Dir, encrypt.Env = o.repo, append(encrypt.Environ(), "LC_ALL=C.UTF-8", "HOME="+o.Dir)
	if out, err := encrypt.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	apply := func(code int, inventory string, variables ...string) string {
		t.Helper()
		scroll := ""
		for _, name := range variables {
			scroll += strings.ReplaceAll("variable \"X\" {}\nfile \"/etc/X\" { content = var.X }\n", "X", name)
		}
		o.files("main.hcl", scroll)
		a := o.apply(code, "web1", "--inventory", inventory)
		return a.Stdout + a.Stderr
	}
	harness.Says(t, apply(1, "hosts.ini", "format"), "ANSIBLE_VAULT_PASSWORD_FILE")
	o.Env = append(o.Env, "ANSIBLE_VAULT_PASSWORD_FILE=password")
	harness.SaysAll(t, apply(3, "hosts.ini", "password", "nested"),
		`"password", from hosts.ini: it has a Jinja template`, `"nested", from hosts.ini: it has a Jinja template`)

	output := apply(0, "hosts.ini", "format", "vault_password")
	harness.Says(t, output, "{{ .Name }}")
	saysNot(t, output, "hunter22")
	o.has("web1", "etc/vault_password", "hunter22")

	saysNot(t, apply(0, "sealed.ini", "format", "vault_password", "own"), "swordfish")
	o.has("web1", "etc/own", "swordfish")
}

func TestAVaultInTheMiddleOfAnsiblesLongLogIsSensitive(t *testing.T) {
	t.Parallel()
	o := newOffice(t, "web1")
	o.files("hosts.ini", "", "main.hcl", "variable \"password\" {}\nfile \"/etc/password\" { content = var.password }\n")
	o.program("bin/ansible-inventory", `#!/bin/sh
{ seq 20000; echo "Decrypt of \"b'hosts.ini'\" successful with secret"; seq 20000; } >&2
echo '{"all": {"hosts": ["web1"]}, "_meta": {"hostvars": {"web1": {"password": "hunter22"}}}}'
`)
	a := o.apply(0, "web1", "--inventory", "hosts.ini")
	saysNot(t, a.Stdout+a.Stderr, "hunter22")
	o.has("web1", "etc/password", "hunter22")
}

// ansibleLists is what ansible-inventory prints: it leaves templates as they are.
const ansibleLists = `#!/bin/sh
env >../environment
cat <<'END'
{"all": {"hosts": ["web1", "filtered", "unquoted"]}, "_meta": {"hostvars": {
  "web1": {"ansible_host": "{{inventory_hostname}}.example", "ansible_user": "{{ login }}", "login": "{{ team }}", "team": "deploy",
    "ansible_ssh_private_key_file": "~/keys/{{ team }}", "ansible_ssh_common_args": "-o ProxyCommand=\"ssh -W %h:%p jump\"",
    "ansible_ssh_extra_args": "-tt"},
  "filtered": {"ansible_user": "{{ login | default('root') }}"},
  "unquoted": {"ansible_ssh_common_args": "-o 'ProxyJump=jump"}}}}
END
`

func TestSSHGetsTheKeyAndTheOptionsOfAnsiblesInventory(t *testing.T) {
	t.Parallel()
	o := newOffice(t)
	o.files("hosts.ini", "")
	o.program("bin/ansible-inventory", ansibleLists)
	o.program("bin/ssh", "#!/bin/sh\nprintf '[%s]' \"$@\" >../arguments; exit 255\n")
	o.Env = []string{"GOLEM_VAR_token=a-secret", "GOLEM_SUDO_PASSWORD=a-secret"}
	history := func(host string) string { return o.want(1, host, "--inventory", "hosts.ini", "history").Stderr }
	history("web1")
	harness.Says(t, o.Read("arguments"), "[-l][deploy][-o][ProxyCommand=ssh -W %h:%p jump][-tt][-i][~/keys/deploy][-T][--][web1.example]")
	saysNot(t, o.Read("environment"), "a-secret")
	harness.Says(t, history("filtered"), "host filtered: its address, user or port is a Jinja template that golem cannot expand hint: write the value")
	harness.Says(t, history("unquoted"), "host unquoted: a shell could not split its ansible_ssh_common_args")
}

func TestHelpShowsOnlyTheFlagsForHostsThatACommandHeeds(t *testing.T) {
	t.Parallel()
	for command, want := range map[string]string{
		"fmt": "", "version": "", "report": "", "lsp": "--inventory", "validate": "--on --inventory", "try": "--on --inventory --sudo",
		"backups list": "--on --inventory --sudo --parallel",
	} {
		words := strings.Fields(command)
		for _, args := range [][]string{
			slices.Concat(words, []string{"--help"}), slices.Concat([]string{"help"}, words), slices.Concat([]string{"complete", "--"}, words, []string{"--"}),
		} {
			shown := regexp.MustCompile(`(?m)^ *--(on|inventory|sudo|parallel)\b`).FindAllString(harness.Call{}.Must(t, 0, args...).Stdout, -1)
			if got := strings.Join(strings.Fields(strings.Join(shown, " ")), " "); got != want {
				t.Errorf("golem %s shows %q, want %q", strings.Join(args, " "), got, want)
			}
		}
	}
}
