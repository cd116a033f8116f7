package modules

import (
	"net/http"
	"net/http/httptest"
	"net/url"
	"os/exec"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
	"golem/e2e/steady"
)

// redirectingApplication redirects to the query's parameter "to". Its other paths stand for common kinds of pages.
func redirectingApplication(w http.ResponseWriter, r *http.Request) {
	redirect := func(to string) {
		w.Header().Set("Location", to)
		w.WriteHeader(http.StatusFound)
	}
	switch path := r.URL.Path; {
	case r.Header.Get("X-Forwarded-Proto") != "https":
		redirect("https://" + r.Host + path)
	case r.FormValue("to") != "":
		redirect(r.FormValue("to"))
	case path == "/loop", path == "/cookie" && len(r.Cookies()) == 0:
		w.Header().Set("Set-Cookie", "seen=1; Path=/")
		redirect(path)
	case path == "/broken", path == "/in/broken":
		w.WriteHeader(http.StatusEarlyHints)
		w.WriteHeader(http.StatusInternalServerError)
	case path == "/named" && r.Host != "shop.test":
		w.WriteHeader(http.StatusBadRequest)
	case path == "/missing":
		w.WriteHeader(http.StatusNotFound)
	}
}

func TestTheProbeFollowsRedirectsWithinTheApplication(t *testing.T) {
	t.Parallel()
	steady.NeedPrograms(t, "bash")
	server := httptest.NewServer(http.HandlerFunc(redirectingApplication))
	defer server.Close()
	own := server.Listener.Addr().String()
	_, port, _ := strings.Cut(own, ":")
	for _, c := range []struct{ host, to, failure string }{
		{"shop.test", "/named", ""},
		{"shop.test", "/cookie", ""},
		{"shop.test", "/broken?token=a#b", "redirects to /broken, which answers with status 500"},
		{"shop.test", "broken", "to /in/broken,"},
		{"shop.test", "../broken", "to /broken,"},
		{"shop.test", "http://shop.test/missing", "status 404"},
		{"shop.test", "//www.shop.test/broken", "status 500"},
		{"shop.test", "https://" + own + "/missing", "status 404"},
		{"shop.test", "https://login.test/broken", ""},
		{"shop.test", "/loop", "eleventh redirect"},
		{own, "/named", "set domain"},
		{own, "https://shop.test/broken", "status 500"},
		{own, "https://login.test/missing", ""},
		{own, "https://login.test/loop", ""},
	} {
		said, err := exec.Command("bash", machine.ModulesDir+"/app/probe.sh", port, "/in/?to="+url.QueryEscape(c.to), c.host, "400").CombinedOutput()
		if (err != nil) != (c.failure != "") {
			t.Errorf("%s redirects to %s: %v: %s", c.host, c.to, err, said)
		}
		harness.Says(t, string(said), c.failure)
	}
}
