package modules

import (
	"fmt"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

func TestAfterTheGuidesStepsALeakedSecretIsOnlyInOriginalsAndBackups(t *testing.T) {
	t.Parallel()
	h := &appHost{Machine: machine.ServerHost(t)}
	const leaked = "leaked-4711-value"
	h.commit("")
	installPython(h.Machine)
	found := h.Print()
	declare := func(secret string) {
		inputs := fmt.Sprintf(`%s
command = ["sleep", "1d"]
env = { KEY = sensitive("%[2]s$") }
files = { key = sensitive(%[2]q) }
build = [["sh", "-c", "echo $KEY >built-in"]]`, fromGit, secret)
		h.Declare(noWaits + use(h.Machine, "shop", "app", `name = "shop"`, inputs) +
			use(h.Machine, "wiki", "python-app", `name = "wiki"`, "requirements = null", inputs) + fmt.Sprintf(`scroll "own" {
process "own" {
  command = ["sleep", "1d"]
  env = { KEY = sensitive(%[1]q) }
}
command "captured" {
  run = ["sh", "-c", "cat >/etc/captured"]
  stdin = sensitive(%[1]q)
  capture = true
}
}`, secret))
	}
	search := func() string {
		return strings.TrimSpace(h.Sh("grep -rlsF --devices=skip " + leaked + " /etc /home /opt /root /run /srv /tmp /usr/local /var || test $? -le 2"))
	}
	declare(leaked)
	h.Apply()
	h.commit("")
	h.Apply()
	declare("second-value")
	h.Apply()
	harness.SaysAll(t, search(), "/var/lib/golem/planroom.db", "/opt/app/shop/releases/", "/opt/python-app/wiki/releases/")

	said := h.Sh(harness.Snippet(t, harness.ReadPage(t, "../../docs/secrets.md"), "purge"))
	t.Log(said)
	harness.SaysAll(t, said, "A rollback of web no longer reaches revisions 1 to 2", "deleted 4 old releases", "originals", "backups of this host")
	if left := search(); left != "" {
		t.Errorf("the old value is still in:\n%s", left)
	}
	h.Settled()
	h.Must("systemctl", "restart", "shop", "wiki")
	h.Golem(0, "check")

	h.commit("")
	h.Apply()
	h.Sh("golem state prune --secrets")
	h.Golem(0, "rollback", "--auto-approve", "--name", "web") // builds the deleted releases again
	harness.Says(t, h.Sh("shop-run cat public/release key; wiki-run cat public/release"), "release 2second-valuerelease 2")

	h.Destroy()
	h.SameButTimes("after destroy", found)
}
