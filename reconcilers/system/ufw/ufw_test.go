package ufw

import "testing"

func TestAPortIsClosedIfTheFirstRuleForEverybodyOrThePolicyClosesIt(t *testing.T) {
	const anywhere = " 0.0.0.0/0 any 0.0.0.0/0 "
	rules := parseRules("*filter\n" +
		"### tuple ### allow tcp 22" + anywhere + "OpenSSH - in\n" +
		"### tuple ### deny any 25" + anywhere + "in\n" +
		"### tuple ### allow tcp 20:30,80" + anywhere + "in comment=666f72\n" +
		"### tuple ### limit udp 53" + anywhere + "in\n" +
		"### tuple ### allow any 81" + anywhere + "out\n" +
		"### tuple ### route:allow tcp 82" + anywhere + "in\n" +
		"### tuple ### deny tcp 83 0.0.0.0/0 any 192.0.2.9 in\n" +
		"### tuple ### allow tcp 83 0.0.0.0/0 any 192.0.2.2 in_lan\n")
	f := Firewall{closesByDefault: true, rules4: rules}
	for port, isClosed := range map[int]bool{22: false, 25: true, 26: false, 31: true, 80: false, 53: true, 81: true, 82: true, 83: false} {
		if f.Closes("tcp", port) != isClosed {
			t.Errorf("tcp %d is closed: %t", port, !isClosed)
		}
	}
	if open := (Firewall{rules4: rules, rules6: rules}); f.Closes("udp", 53) || open.Closes("tcp", 31) || !open.Closes("tcp", 25) {
		t.Error("udp 53 is closed, or a policy that allows does not count")
	}
}
