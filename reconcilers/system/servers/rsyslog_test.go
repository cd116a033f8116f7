package servers

import "testing"

func TestOnlyAnInputFromOtherHostsMakesRsyslogsRestartCostly(t *testing.T) {
	for text, want := range map[string]bool{
		"module(load=\"imudp\")\ninput(type=\"imudp\" port=\"514\")":            true,
		"*.* /var/log/all\ninput(\n  port=\"514\"\n  Type = \"imptcp\"\n) # */": true,
		"$ModLoad imtcp\n$InputTCPServerRun 514":                                true,
		"input(type=\"imnew\")":                                                 true,
		"#module(load=\"imudp\")\n#input(type=\"imudp\" port=\"514\")":          false,
		"/* input(type=\"imtcp\")\n$UDPServerRun 514 */":                        false,
		"input(type=\"imfile\" file=\"/var/log/*.log\")\n*.* @@logs:514":        false,
	} {
		if price := OfUnit("rsyslog").PriceOf(&Change{Before: rsyslogInputs("", text)}); (price != nil) != want {
			t.Errorf("%q has the price %v", text, price)
		}
	}
}
