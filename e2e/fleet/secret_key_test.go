package fleet

import (
	"os"
	"strings"

	"golem/e2e/internal/harness"
)

const keyFile = "/var/lib/golem/planroom.db.key"

func testAKeyTravelsToAnotherHost(f *bootedFleet) {
	key := f.on(0, "web1", "state", "key", "export").Stdout
	f.hosts["web1"].Holds(keyFile, key)
	cmd, term := f.atTerminal("web1", "state", "key", "export")
	harness.Says(f.t, f.ends(cmd, 1, term), "standard output is a terminal")

	harness.NoError(f.t, os.WriteFile(f.Dir+"/web1.key", []byte(key), 0o600))
	harness.Says(f.t, f.on(1, "@web", "state", "key", "import", "web1.key").Stderr, "it works on one host")
	harness.Says(f.t, f.on(1, "web2", "state", "key", "import", "web1.key").Stderr, "--auto-approve")
	f.shell("golem --on web1 state backup - | golem --on web2 state key import -", 1)
	f.on(0, "web2", "apply", "--auto-approve", "token.hcl")
	f.hosts["web2"].Holds("/etc/token", f.hosts["web1"].Read("/etc/token"))
}

// The leaf "backup" replaces the key and then fails, as a restore does. The leaf "sshd" refuses a login as root.
func testARebuildEndsWithItsSecondCommand(f *bootedFleet) {
	f.scroll("rebuild", `variable "key" { sensitive = true }
variable "note" {}
data "secret" "token" {}
data "command" "login" { run = ["sh", "-c", "echo $SUDO_USER"] }
scroll "backup" {
  policy { on_exhaust = "keep" }
  file "/etc/note" { content = var.note }
  command "fetch" {
    run   = ["sh", "-c", "cat >$0.tmp; cmp $0 $0.tmp; same=$?; mv $0.tmp $0; exit $same", host.key_file]
    stdin = "${var.key}\n"
    retry = false
  }
}
scroll "sshd" {
  precondition {
    condition     = data.command.login.stdout == "deploy"
    error_message = "Not as root."
  }
  file "/etc/rebuilt" {
    content = "${data.secret.token.value}\n"
    mode    = "0600"
  }
}
`)
	key := strings.Repeat("5a", 32)
	args := []string{"--state", "/var/lib/rebuilt/j.db", "apply", "--auto-approve", "--no-repeat", "--var", "key=" + key, "--var=note=it's $HOME", "rebuild.hcl"}
	harness.Says(f.t, f.on(3, "root@web2", args...).Stderr, "Not as root.")
	a := f.on(3, "root@web2", append(args, "--target", "backup", "--exclude=sshd")...)
	const next = `golem --on web2 --state /var/lib/rebuilt/j.db apply --auto-approve --no-repeat --var "key=${GOLEM_VAR_key:?}" --var 'note=it'\''s $HOME' rebuild.hcl`
	if !strings.HasSuffix(a.Stdout, "so apply again:\n  "+next+"\n") {
		f.t.Fatalf("the output does not end with the next command:\n%s", a.Stdout)
	}
	harness.Hides(f.t, key, a.Stdout+a.Stderr)
	saysNot(f.t, f.shell(next, 0, "GOLEM_VAR_key="+key), "The key for secrets changed")
	f.hosts["web2"].Holds("/var/lib/rebuilt/j.db.key", key+"\n")
	f.hosts["web2"].Holds("/etc/rebuilt", f.on(0, "web2", "--state", "/var/lib/rebuilt/j.db", "secret", "token").Stdout)
}

func testALostKeyStopsOnlyAnUnattendedRollout(f *bootedFleet) {
	f.scroll("lost", `data "secret" "token" {}
process "lost" {
  command = ["/bin/sleep", "infinity"]
  env     = { TOKEN = data.secret.token.value }
}`)
	args := []string{"--state", "/var/lib/lost/j.db", "apply", "lost.hcl", "--auto-approve"}
	f.on(0, "web2", args...)
	f.hosts["web2"].Sh("rm /var/lib/lost/j.db /var/lib/lost/j.db.key")
	cmd, term := f.atTerminal("web2", args...)
	harness.Says(f.t, f.ends(cmd, 3, term), "golem --on web2 --state /var/lib/lost/j.db state key import FILE")
	harness.Says(f.t, f.shell("golem --on web2 --state /var/lib/lost/j.db apply lost.hcl", 1), "sets a new secret")
	f.on(0, "web2", "--state", "/var/lib/lost/j.db", "destroy", "lost.hcl", "--auto-approve")
}
