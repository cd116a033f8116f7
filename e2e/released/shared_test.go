package released

import (
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// beforeSharing is the last release in which a key stands in one leaf.
const beforeSharing = "36825164"

// role is a leaf with keys of each sort that leaves share, and with a group and a file of its own.
func role(name, group string) string {
	return strings.NewReplacer("NAME", name, "GROUP", group).Replace(`scroll "NAME" {
  apt "webd" {}
  user "deploy" { groups = ["GROUP"] }
  directory "/etc/webd" { mode = "0750" }
  file "/etc/found.conf" { content = "golem's\n" }
  file "/etc/webd/NAME.conf" { content = "" }
  service "webd" {
    state      = "running"
    restart_on = ["file:/etc/webd/NAME.conf"]
  }
}
`)
}

func TestTheKeysOfAReleasedGolemBecomeShared(t *testing.T) {
	machine.NeedReleased(t)
	t.Parallel()
	m := machine.Boot(t)
	m.Repo(machine.UnitPackage("webd"))
	m.Write("/etc/found.conf", "found\n")
	installReleased(m, beforeSharing)
	found := m.Print()
	const hurried = "policy { stays_up = \"0s\" }\n"
	shop, blog := role("shop", "users"), role("blog", "staff")
	has := func(groups string) {
		t.Helper()
		m.Has("webd=1.0")
		m.Is("webd.service active")
		m.Holds("/etc/found.conf", "golem's\n")
		harness.Says(t, m.Sh("echo [ $(id -Gn deploy | tr ' ' '\n' | sort) ]"), "[ "+groups+" ]")
	}
	applyWithOld(m, hurried+shop)

	// A new leaf above joins them, and fails at first.
	m.Declare(hurried + strings.TrimSuffix(blog, "}\n") + machine.OneAttempt + machine.FailingCheck + "}\n" + shop)
	m.ApplyFails(3)
	has("deploy users")
	m.Declare(hurried + blog + shop)
	m.Apply()
	m.Settled()
	has("deploy staff users")
	harness.Says(t, m.Golem(0, "state", "show", "apt:webd").Stdout, "leaves blog, shop")

	m.Golem(0, "rollback", "--auto-approve", "--to", "1")
	has("deploy users")

	// The release's leaf goes first. The originals are still those that the release found.
	m.Declare(hurried + blog + shop)
	m.Apply()
	m.Declare(hurried + blog)
	m.Apply()
	has("deploy staff")
	m.Golem(0, "state", "check")
	m.Destroy()
	m.Same("after destroy", found)
}
