package effect

import (
	"testing"

	"golem/reconcilers/host/rootfs"
)

func TestOnlyAKnownServersOwnWordsAreARefusal(t *testing.T) {
	const (
		taken    = `2026/01/02 03:04:05 [emerg] 7#7: bind() to 0.0.0.0:22 failed (98: Address already in use)`
		newKey   = `[emerg] 7#7: limit_req "api" uses the "$uri" key while previously it used the "$host" key`
		skipped  = `commBind Cannot bind socket FD 13 to 127.0.0.1:7070: (98) Address already in use`
		eximPort = `socket bind() to port 25 for address ::1 failed: Address already in use: waiting 30s before trying again`
	)
	for _, c := range []struct {
		verb, unit, text string
		want             bool
	}{
		{reload, "nginx", taken, true},
		{reload, "nginx", newKey, true},
		{reload, "other", taken, false},
		{reload, "nginx", `[emerg] 8#8: io_setup() failed (38: Function not implemented)`, false},
		{reload, "nginx", `[error] 7#7: *1 open() "/srv/a [emerg] cannot" failed, client: 10.0.0.1`, false},
		{reload, "postgresql@15-main", `LOG:  configuration file "/srv/a.conf" contains errors; no changes were applied`, true},
		{reload, "postgresql@15-main", `LOG:  configuration file "/srv/a.conf" contains errors; unaffected changes were applied`, false},
		{reload, "postgresql@15-main", `LOG:  SSL configuration was not reloaded`, true},
		{reload, "postgresql@15-main", `[7] ann@shop ERROR:  no changes were applied`, false},
		{reload, "prometheus-blackbox-exporter", `level=error msg="Error reloading config"`, true},
		{reload, "named", `zone office.test/IN: not loaded due to errors.`, true},
		{reload, "squid", skipped, true},
		{restart, "squid", skipped, false},
		{restart, "exim4", `2026-01-02 03:04:05 ` + eximPort, true},
		{reload, "exim4", `2026-01-02 03:04:05 SMTP syntax error in "` + eximPort + `"`, false},
	} {
		u, line := &watch{action: action{verb: c.verb, unit: c.unit + ".service"}}, logLine{text: c.text}
		if got := line.isError(nil) && u.refusalIn(rootfs.Root(t.TempDir()), line) != ""; got != c.want {
			t.Errorf("a refusal of the %s of %s: %t: %s", c.verb, c.unit, got, c.text)
		}
	}
}
