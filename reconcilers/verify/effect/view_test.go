package effect

import (
	"fmt"
	"strings"
	"testing"

	"golem/reconcilers/host/rootfs"
)

func TestAServersSettingsAreReadInItsOrderAsTheRunLeavesThem(t *testing.T) {
	h := serversAt(t, "pgbouncer", map[string]string{
		"/etc/pgbouncer/pgbouncer.ini": "first = 1\n%include /etc/pgbouncer/on/*\n%include /etc/pgbouncer/new.d\n%include /etc/pgbouncer/current/x.ini\nlast = 1\n",
		"/etc/pgbouncer/on/a":          "-> ../all/a",
		"/etc/pgbouncer/on/c":          "c = 1\n",
		"/etc/pgbouncer/all/a":         "a = 1\n",
		"/etc/pgbouncer/current":       "-> v1",
		"/etc/pgbouncer/v1/x.ini":      "x = 1\n",
	})
	s := newReaderIndex(h, activeUnits(h, "*.service")).services[0]
	for want, replaced := range map[string]map[string]fileVersion{
		"first=1 a=1 c=1 x=1 last=1": nil,
		"first=1 a=2 b=1 n=1 x=2 last=1": {
			"/etc/pgbouncer/all/a": {text: "a = 2"}, "/etc/pgbouncer/on/c": {isAbsent: true},
			"/etc/pgbouncer/on/b": {target: "/etc/pgbouncer/all/b"}, "/etc/pgbouncer/all/b": {text: "b = 1"},
			"/etc/pgbouncer/on/loop": {target: "/etc/pgbouncer/on/loop"}, "/etc/pgbouncer/new.d/n.conf": {text: "n = 1"},
			"/etc/pgbouncer/current": {target: "/etc/pgbouncer/v2"}, "/etc/pgbouncer/v2/x.ini": {text: "x = 2"},
		},
	} {
		var got []string
		for _, setting := range settingsIn(view{rootfs.Root(h.Root), replaced, maxSettingsBytes}, s) {
			if !strings.HasPrefix(setting.Name, "%") {
				got = append(got, fmt.Sprint(setting.Name, "=", setting.Value))
			}
		}
		if strings.Join(got, " ") != want {
			t.Errorf("the settings are %q, want %q", got, want)
		}
	}
}
