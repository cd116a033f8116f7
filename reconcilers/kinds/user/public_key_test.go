package user

import (
	"strings"
	"testing"

	"golem/scrolls"
)

func TestATruncatedPublicKeyIsRejected(t *testing.T) {
	const whole = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIJx0vXq0n5q8bQnX3eYt5g6rVh8b0Yd2n9u3kQw1cM7p"
	said := func(key string) (summaries string) {
		for _, p := range checkUser(scrolls.Attrs{"name": "ann", "authorized_keys": []any{key}}) {
			summaries += p.Summary
		}
		return summaries
	}
	for _, key := range []string{whole, whole + " ann@desk", whole + " ann@desk\n", `restrict,command="/bin/true x" ` + whole + " ann"} {
		if got := said(key); got != "" {
			t.Errorf("%s: %s", key, got)
		}
	}
	for n := len("ssh-ed25519 ") + 16; n < len(whole); n++ {
		if got := said(whole[:n] + " ann"); got != "SSH key is cut short" {
			t.Errorf("cut to %d bytes: %q", n, got)
		}
	}
	if got := said(strings.Replace(whole, "ssh-ed25519", "ssh-rsa", 1)); got == "" {
		t.Error("a key of another type than it says was taken")
	}
}
