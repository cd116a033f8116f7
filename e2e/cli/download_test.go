package cli

import (
	"fmt"
	"net/http"
	"testing"

	"golem/e2e/internal/harness"
)

func TestADownloadSendsNoReferer(t *testing.T) {
	server := newShop(t, func(s *shop, w http.ResponseWriter, r *http.Request) {
		if referer := r.Referer(); referer != "" {
			t.Errorf("%s got the Referer %s", r.URL.Path, referer)
		}
		if r.URL.Path != "/storage" {
			http.Redirect(w, r, s.URL+"/storage", http.StatusFound)
			return
		}
		fmt.Fprint(w, "text")
	})
	s := harness.NewStage(t)
	s.Declare(t, fmt.Sprintf(`name = "web"
data "http" "text" { url = "%[1]s/data?token=secret" }
file "/etc/data" { content = data.http.text.content }
file "/etc/file" {
  source = "%[1]s/file?token=secret"
  sha256 = %[2]q
}
`, server.URL, sumOf([]byte("text"))))
	harness.Call{Env: server.env}.Must(t, 0, append([]string{"apply", "--auto-approve"}, s.Args...)...)
	if got := readTree(t, s.Root, "etc/file") + readTree(t, s.Root, "etc/data"); got != "texttext" {
		t.Errorf("the files hold %q", got)
	}
}
