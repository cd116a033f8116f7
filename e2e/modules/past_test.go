package modules

import (
	"io"
	"net/http"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

func TestAHostWithAPastReachesTheOutsideOnlyByItsProxy(t *testing.T) {
	t.Parallel()
	h := machine.BootWithPast(t)
	answer := func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, "from outside") } // curl tells a failure
	h.ServerAt("127.0.0.1:7080", answer).Start()
	h.ServerAt("127.0.0.1:7443", answer).StartTLS()
	for _, url := range []string{"http://a.outside.test:7080", "https://a.outside.test:7443"} {
		harness.Says(t, h.Sh("set -a; . /etc/environment; curl -sSk "+url), "from outside")
		harness.Says(t, h.Run("curl", "-sSk", url).Stderr, "Could not resolve")
	}
}
