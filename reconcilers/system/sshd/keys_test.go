package sshd

import "testing"

func TestALinesKeyIsTheOneAfterItsOptions(t *testing.T) {
	const key, other = "AAAAC3NzaC1lZDI1NTE5AAAAIHk2p9zq", "AAAAC3NzaC1lZDI1NTE5AAAAIOtherKey"
	for line, want := range map[string]Key{
		"ssh-ed25519 " + key:                                              key,
		"  ssh-ed25519\t" + key + "\r":                                    key,
		"sk-ssh-ed25519@openssh.com " + key + " bob@desk":                 key,
		"ssh-ed25519 " + key + " ssh-ed25519 " + other:                    key,
		`restrict,from="10.*" ecdsa-sha2-nistp256 ` + key:                 key,
		`command="a \" ssh-ed25519 ` + other + ` " ssh-ed25519 ` + key:    key,
		"# ssh-ed25519 " + key:                                            "",
		"#ssh-ed25519 " + key:                                             "",
		`command="echo ssh-ed25519 ` + other + ` is missing" no key here`: "",
	} {
		if got := parseLine(line).key; got != want {
			t.Errorf("%q has the key %q, want %q", line, got, want)
		}
	}
}
