package testcmd

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"golem/commands/load"
	"golem/scrolls"
)

func readInventory(t *testing.T) *scrolls.Inventory {
	t.Helper()
	path := filepath.Join(t.TempDir(), scrolls.InventoryFile)
	err := os.WriteFile(path, []byte(`host "web1" {
  address = "ssh://deploy@203.0.113.5:2222"
  vars    = { ip = "10.0.0.11", lan = { v6 = ["fd00::11/64"] }, network = "10.0.0.0/24", bind = "127.0.0.1:80", any = "0.0.0.0", port = 80 }
}
host "db1" {
  address = "root@postgres.example.org"
  vars    = { listen = "10.0.0.21:5432", v6 = "fd00::21", web = "10.0.0.11" }
}`), 0o644)
	if err != nil {
		t.Fatal(err)
	}
	inventory, err := scrolls.ReadInventory(path, func(string) error { return nil })
	if err != nil {
		t.Fatal(err)
	}
	return inventory
}

func TestTheContainerOwnsTheAddressesOfItsHost(t *testing.T) {
	inventory := readInventory(t)
	id := identityOf([]*version{{loader: &load.Loader{Inventory: inventory}, member: inventory.Member("web1")}})
	if got, want := fmt.Sprint(id), "{web1 [10.0.0.11 203.0.113.5 fd00::11] [10.0.0.21 fd00::21]}"; got != want {
		t.Errorf("the identity is %s, want %s", got, want)
	}
}

func TestTheNetworkIsNeverAdvisedForAHostOfTheInventory(t *testing.T) {
	hosts := readInventory(t).Hosts
	for output, want := range map[string]string{
		"SQLSTATE[HY000] [2002] No route to host":                                        otherHostAdvice,
		"dial tcp 10.0.0.21:5432: connect: network is\n   unreachable":                   otherHostAdvice,
		"dial tcp [fd00::21]:5432: connect: network is unreachable":                      otherHostAdvice,
		"curl: (7) Failed to connect to 10.0.0.21 port 80":                               otherHostAdvice,
		`could not translate host name "db1.internal" to address: EAI_AGAIN`:             otherHostAdvice,
		`{"cause":"host name \"db1\" to address: Temporary failure in name resolution"}`: otherHostAdvice,
		"Could not resolve host: postgres.example.org.":                                  otherHostAdvice,
		"dial tcp 10.0.0.210:5432: connect: network is unreachable":                      networkAdvice,
		"unable to access 'https://git.example.org/db1.git/': Could not resolve host":    networkAdvice,
		"curl: (7) Failed to connect to 127.0.0.1 port 80":                               "",
		"db1: syntax error": "",
	} {
		if got := connectionAdvice(output, hosts); got != want {
			t.Errorf("for %q, the advice is %q, want %q", output, got, want)
		}
	}
}
