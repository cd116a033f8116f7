package servers

import "testing"

func TestOnlyAChangeThatAnInheritedSocketOrZoneMissesNeedsAStart(t *testing.T) {
	for _, c := range []struct {
		unit, before, after string
		want                Need
	}{
		{"nginx", "server { listen 80; }", "server { listen 192.0.2.1; }", BreaksReload},
		{"nginx", "server { root /a; }", "server { listen 192.0.2.1:80; }", BreaksReload},
		{"nginx", "server { listen 192.0.2.1:80; }", "server { listen 192.0.2.1:80; } server { listen *:80; }", BreaksReload},
		{"nginx", "server { listen 80; } server { listen 80; }", "server { listen 80; } server { listen 192.0.2.1:80; }", NeedsLoad},
		{"nginx", "server { listen 80; }", "server { listen [::1]:80; }", NeedsLoad},
		{"nginx", "server { listen [::]:80 ipv6only=on; }", "server { listen [::]:80; }", NeedsLoad},
		{"nginx", "server { listen 80 rcvbuf=1k; }", "server { listen 80 rcvbuf=2k; }", NeedsLoad},
		{"nginx", "server { listen 80 rcvbuf=1k; }", "server { listen 80; }", NeedsStart},
		{"nginx", "limit_req_zone $a zone=z:1m rate=1r/s;", "limit_req_zone $a zone=z:1m rate=2r/s;", NeedsLoad},
		{"nginx", "limit_req_zone $a zone=z:1m rate=1r/s;", "limit_req_zone $b zone=z:2m rate=1r/s;", NeedsLoad},
		{"apache2", "Listen 80", "Listen *:80", NeedsLoad},
		{"apache2", "Listen 80", "Listen 0.0.0.0:80", BreaksReload},
		{"apache2", "Listen 192.0.2.1:80", "Listen 192.0.2.2:80", NeedsLoad},
		{"apache2", "ThreadLimit 64", "ServerLimit 16", NeedsLoad},
		{"php8.2-fpm", "[a]\nlisten = /a", "[a]\nlisten = /a\nlisten.mode = 0660", NeedsLoad},
		{"php8.2-fpm", "[a]\nlisten = /a", "[a]\nlisten = /b\nlisten.mode = 0600", NeedsLoad},
		{"php8.2-fpm", "[a]\nlisten = /a", "[b]\nlisten = /a\nlisten.mode = 0600", NeedsStart},
		{"haproxy", "frontend a\nbind :80", "frontend b\nbind *:80 ssl", NeedsLoad},
		{"haproxy", "frontend a\nbind /a", "frontend a\nbind /a mode 600", NeedsStart},
	} {
		change := changeOfTexts(c.unit, c.before, c.after)
		change.Files = []string{"/etc/site"}
		if got := OfUnit(c.unit).Verdicts(change)["/etc/site"].Need; got != c.want {
			t.Errorf("%s, from %q to %q: got %d, want %d", c.unit, c.before, c.after, got, c.want)
		}
	}
}
