package privatekey

import (
	"testing"

	"golem/reconcilers/host"
)

func TestAKeyIsKnownByItsNameItsModeOrItsText(t *testing.T) {
	const pem = "-----BEGIN EC PRIVATE KEY-----\nMHcCAQEEIA==\n-----END EC PRIVATE KEY-----\n"
	for _, c := range []struct {
		path  string
		mode  int
		text  string
		isKey bool
	}{
		{"/var/cache/bind/Klan.+013+1.private", 0o600, "x", true},
		{"/var/cache/app/signing.key", 0o644, "x", true},
		{"/var/cache/app/secret_key", 0o640, "x", true},
		{"/var/cache/app/state.dat", 0o600, "Private-key-format: v1.3\n", true},
		{"/var/cache/app/identity", 0o644, pem, true},
		{"/var/cache/app/identity", 0o644, "AGE-SECRET-KEY-1QPZRY9X8\n", true},
		{"/var/cache/app/identity", 0o644, "AGE-SECRET-KEY-PQ-1QPZRY9X8\n", true},
		{"/root/.cache/app/chain.pem", 0o644, "-----BEGIN CERTIFICATE-----\n" + pem, true},
		{"/var/cache/app/signing.key", 0o600, "", false},
		{"/var/cache/app/chain.pem", 0o644, "-----BEGIN CERTIFICATE-----\n", false},
		{"/var/cache/app/maker.key", 0o644, "-----BEGIN PGP PUBLIC KEY BLOCK-----\n", false},
		{"/var/cache/app/index", 0o600, "x", false},
		{"/var/cache/bind/managed-keys.bind", 0o600, "x", false},
		{"/var/cache/nginx/b7f54b2df7773722d382f4809d65029c", 0o600, pem, false},
		{"/root/.cache/yarn/node_modules/tls/test.pem", 0o644, pem, false},
		{"/run/named/session.key", 0o600, "x", false},
		{"/etc/app/signing.key", 0o600, "x", false}, // a key, but in no cache
	} {
		n := host.FileNode([]byte(c.text))
		n.Mode = c.mode
		if got := InCache(c.path, n); got != c.isKey {
			t.Errorf("%s with mode %o and %q: got %v", c.path, c.mode, c.text, got)
		}
	}
}
