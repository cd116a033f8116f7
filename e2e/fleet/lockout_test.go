package fleet

import (
	"fmt"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
)

// A guardedHost has one scroll, which golem applies over the host's own ssh.service, as a user with sudo.
type guardedHost struct{ layeredHost }

func (h guardedHost) declare(blocks string) { h.write("app/main.hcl", "name = \"app\"\n"+blocks) }

func (h guardedHost) apply(code int, flags ...string) string {
	h.T.Helper()
	a := h.fleet.on(code, "host1", append([]string{"apply", yes}, flags...)...)
	return a.Stdout + a.Stderr
}

// countLogins returns the number of logins that sshd accepts while do runs.
func (h guardedHost) countLogins(do func()) int {
	count := func() int {
		return strings.Count(h.Sh("journalctl --sync; journalctl -u ssh -o cat"), "Accepted publickey")
	}
	before := count()
	do()
	return count() - before
}

func sshdDropIn(text string) string {
	return fmt.Sprintf("file \"/etc/ssh/sshd_config.d/more.conf\" { content = %q }\n", text+"\n") +
		`service "ssh" { reload_on = ["file:/etc/ssh/sshd_config.d/*"] }` + "\n"
}

const deniedByAnEdit = `line "deny" {
  path = "/etc/ssh/sshd_config"
  line = "DenyUsers deploy"
}
service "ssh" { reload_on = ["line:/etc/ssh/sshd_config"] }
`

const closedFirewall = `file "/etc/closed.nft" {
  content = "table inet closed {\n chain input {\n  type filter hook input priority 0\n  tcp dport 22 tcp flags syn reject with tcp reset\n }\n}\n"
}
command "close" {
  run  = ["nft", "-f", "/etc/closed.nft"]
  undo = ["nft", "flush", "ruleset"]
}
`

func TestALockOutUndoesItselfWithNoFlag(t *testing.T) {
	h := guardedHost{bootLayeredHost(t)}
	h.write("golem.hosts.hcl", strings.Replace(layeredInventory, `, "./blog"`, "", 1))

	t.Log("a run that touches nothing of the login makes no second one")
	h.declare(`file "/etc/app" { content = "1" }` + "\nuser \"ada\" {}\n")
	if logins := h.countLogins(func() { saysNot(t, h.apply(0), "new login") }); logins != 1 {
		t.Errorf("golem logs in %d times", logins)
	}

	t.Log("a saved plan that changes sshd is confirmed")
	h.declare(sshdDropIn("MaxAuthTries 5"))
	harness.Says(t, h.fleet.on(0, "host1", "plan", "--out", "saved").Stdout, "This run touches sshd, so golem confirms it by a new login.")
	if logins := h.countLogins(func() {
		harness.SaysAll(t, h.apply(0, "--json", "saved"), `"confirmed": true`, "by a new login: host1.")
	}); logins != 2 {
		t.Errorf("golem logs in %d times", logins)
	}

	t.Log("a plan that shows the lock-out is refused, before any scroll has changed the host")
	h.layeredHost.declare("2")
	for blocks, why := range map[string]string{
		sshdDropIn("AllowUsers deploi"):                  `sshd would refuse deploy, because AllowUsers is "deploi"`,
		sshdDropIn("Match User deploy\n  MaxSessions 0"): `MaxSessions is "0"`,
		deniedByAnEdit:                             `DenyUsers is "deploy"`,
		sshdDropIn("Port 2222"):                    "sshd would no longer listen on port 22",
		`user "deploy" { expires = "2000-01-01" }`: "it closes the account deploy",
		`service "ssh" { state = "stopped" }`:      "it stops sshd",
	} {
		h.declare(blocks)
		harness.SaysAll(t, h.apply(3), why, "--confirm-within 0")
	}
	h.has("1")

	for _, c := range []struct{ about, blocks, file string }{
		{"sshd", sshdDropIn("AuthorizedKeysFile .ssh/autorized_keys"), "/etc/ssh/sshd_config.d/more.conf"},
		{"sudo", `file "/etc/sudoers.d/zz" {` + "\ncontent = \"deploy ALL=(ALL) NOPASSWD: !ALL\\n\"\nmode = \"0440\"\n}\n", "/etc/sudoers.d/zz"},
		{"the firewall", closedFirewall, "/etc/closed.nft"},
	} {
		t.Log("a lock-out by " + c.about)
		read := func() string { return h.Run("cat", c.file).Stdout }
		before := read()
		if c.about != "sshd" {
			c.blocks += sshdDropIn("MaxAuthTries 5")
		}
		h.declare(c.blocks)
		harness.SaysAll(t, h.apply(3), "This run touches "+c.about, "unconfirmed", "golem cannot log in any more", "2m after its end")
		harness.SaysAll(t, h.Sh("systemctl cat 'golem-return-*.timer'; systemctl show -p SubState 'golem-return-*.timer'"), "OnActiveSec=120000ms", "SubState=waiting")
		h.Must("systemctl", "--no-block", "reboot") // a boot starts the timer's service, and spares the story two minutes
		h.ComeBack()
		h.fleet.plugIn("lb1")
		h.Until("the host rolls the run back", func() bool {
			return read() == before && h.Sh("systemctl list-units --all --plain --no-legend 'golem-return-*'") == ""
		})
		harness.Says(t, h.apply(3, "--lock-timeout", "1m"), "this same scroll was rolled back")
	}

	t.Log("the module sshd moves the port on purpose")
	harness.Call{Dir: h.fleet.dir + "/app"}.Must(t, 0, "add", "sshd")
	h.declare("scroll \"sshd\" {\n  source = \"./modules/sshd\"\n  port = 2222\n}\n")
	harness.Says(t, h.fleet.on(0, "host1", "plan", "--out", "saved").Stdout, "So an apply is refused, unless it has --confirm-within 0.")
	harness.Says(t, h.apply(3, "saved"), "sshd would no longer listen on port 22")
	h.apply(0, "--confirm-within", "0", "saved")
	harness.Says(t, h.Sh("ss -Htln"), ":2222")
}
