package servers

import (
	"fmt"
	"strings"
	"testing"
)

func TestBindGivesTheOldAnswerAfterAnUndo(t *testing.T) {
	h := bootServer(t, "bind9")
	const zone = "/etc/bind/db.new"
	modified := func() string { return h.Must("stat", "--format=%y", zone) }
	original, wrong := modified(), strings.NewReplacer("root 2", "root 3", "2.20", "2.99").Replace(h.Read(zone))
	scroll := fmt.Sprintf("file %q { content = %q }\nservice \"named\" { reload_on = [\"/etc/bind\"] }\n", zone, wrong)
	wantOriginal := func(when string) {
		if !h.succeeds(h.probe) || modified() != original {
			t.Errorf("after %s, dig gets %s and the zone's time is %s, not %s", when, h.Must("dig", "+short", "@127.0.0.1", "www.office.lan"), modified(), original)
		}
	}

	h.Declare(scroll + fmt.Sprintf(`check "command" { run = ["sh", "-c", %q] }
policy {
  retry { max_attempts = 1 }
}
`, "sleep 1; "+h.probe))
	h.ApplyFails(3)
	wantOriginal("a failed check")

	h.Declare(scroll)
	h.Apply()
	h.Sh("dig +short @127.0.0.1 www.office.lan | grep 192.0.2.99")
	h.Destroy()
	wantOriginal("a destroy")
}
