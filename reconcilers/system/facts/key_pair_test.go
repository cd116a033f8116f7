package facts

import (
	"strings"
	"testing"

	"golang.org/x/crypto/ssh"

	"golem/scrolls"
)

func TestTheDerivationOfKeyPairsNeverChanges(t *testing.T) {
	for format, want := range map[string]string{
		sshFormat:       "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIE4vpaBRgSW/AA79Ue6Ph6NqS2gh50hu+DJlQk9HpMg5",
		wireguardFormat: "WBczwrBf+nYzeoFzAhcUXqMECdG8STxHtYC+O3ZyeXA=",
	} {
		secret := SecretOf(scrolls.Attrs{"id": "a", "format": format})
		values, err := secret.Values(make([]byte, 32), false)
		again, _ := secret.Value(make([]byte, 32))
		if err != nil || values[scrolls.PublicKey] != want || values["value"] != again {
			t.Errorf("%s: %q, %v", format, values, err)
		}
	}
}

func TestAPlaceholderPublicKeyIsLabelledAndWellFormed(t *testing.T) {
	values, err := SecretOf(scrolls.Attrs{"id": "a", "format": sshFormat}).Values(make([]byte, 32), true)
	public := values[scrolls.PublicKey]
	if err == nil {
		_, _, _, _, err = ssh.ParseAuthorizedKey([]byte(public))
	}
	if err != nil || !strings.Contains(public, "Known+during+the+run") {
		t.Errorf("%q: %v", public, err)
	}
}
