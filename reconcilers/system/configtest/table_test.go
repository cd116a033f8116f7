package configtest

import (
	"slices"
	"strings"
	"testing"
)

func TestTheHAProxyConfigTestUsesTheFlagsFromItsUnit(t *testing.T) {
	r := &table()[slices.IndexFunc(table(), func(r row) bool { return r.Name == "haproxy" })]
	test := Test{Unit: r.Unit, row: r, command: strings.Fields(r.Command)}
	for options, want := range map[string]string{
		"-Ws -f /etc/a.cfg -p /run/haproxy.pid": "-c -Ws -f /etc/a.cfg",
		"-D -f /etc/a.cfg -dr":                  "-c -dr -f /etc/a.cfg",
		"-W":                                    "-c -W -f /etc/haproxy/haproxy.cfg",
	} {
		c, err := test.buildCommand(rootWith(t, "/etc/systemd/system/haproxy.service", "[Service]\nExecStart=/usr/sbin/haproxy "+options+"\n"))
		if got := strings.Join(c.Argv[1:], " "); err != nil || got != want {
			t.Errorf("%s: got %q, %v; want %q", options, got, err, want)
		}
	}
}
