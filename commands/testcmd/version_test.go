package testcmd

import (
	"testing"

	"golem/commands/load"
	"golem/reconcilers"
	"golem/reconcilers/system/facts"
	"golem/scrolls"
)

func TestTheValuesOfAnAnsibleVaultNeverMeetANetwork(t *testing.T) {
	const list = `{"all": {"hosts": ["web1"]}, "_meta": {"hostvars": {"web1": {"token": "secret", "db": {"password": "secret"}, "port": 80}}}}`
	const scrollText = `variable "token" {}
variable "port" {}
file "/etc/a" { content = "${var.token} ${hosts.web1.vars.db.password} ${var.port}" }`
	for hasNetwork, want := range map[bool]string{false: "secret secret 80", true: placeholder("token") + " " + placeholder("db") + " 80"} {
		inventory, err := scrolls.AnsibleInventory("hosts", []byte(list), nil)
		if err != nil {
			t.Fatal(err)
		}
		inventory.MarkSensitive(func(name string) bool { return name != "port" })
		v := newVersion(&load.Loader{Inventory: inventory}, inventory.Member("web1"), ".", hasNetwork, &selection{})
		scroll, err := scrolls.LoadText(scrollText, scrolls.Options{
			Name: "web", Kinds: reconcilers.Kinds(), Facts: facts.Blank(), Inventory: inventory, Member: v.member,
		})
		if err != nil {
			t.Fatal(err)
		}
		if got := text(scroll.Glyphs()[0], "content"); got != want {
			t.Errorf("with a network: %t, the file has %q, want %q", hasNetwork, got, want)
		}
	}
}
