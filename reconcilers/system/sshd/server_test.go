package sshd

import "testing"

func TestTheKeywordsOfANewSshdMayHaveCapitals(t *testing.T) {
	settings := ParseSettings("PermitRootLogin prohibit-password\nAllowGroups Domain Users\n")
	if !settings.Is("permitrootlogin", "prohibit-password") || !settings.Is("allowgroups", "Domain Users") {
		t.Errorf("the settings are %q", settings)
	}
}
