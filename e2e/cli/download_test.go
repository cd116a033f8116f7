package cli

import (
	"fmt"
	"net/http"
	"path"
	"path/filepath"
	"strings"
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
data "http" "text" {
  url    = "%[1]s/data?token=secret"
  sha256 = %[2]q
}
file "/etc/data" { content = data.http.text.body }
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

func TestANewURLWithTheOldChecksumIsDownloadedOnce(t *testing.T) {
	versions := map[string][]byte{"/1.0.tgz": tgz(t, "version", "1.0"), "/1.1.tgz": tgz(t, "version", "1.1")}
	versions["/mirror/1.0.tgz"] = versions["/1.0.tgz"]
	oldSum := sumOf(versions["/1.0.tgz"])
	for _, block := range []string{`archive "/opt/app"`, `archive "/opt/app-VERSION"`, `file "/opt/app.tgz"`} {
		t.Run(block, func(t *testing.T) {
			server := newShop(t, func(_ *shop, w http.ResponseWriter, r *http.Request) {
				if versions[r.URL.Path] == nil {
					http.NotFound(w, r)
				}
				_, _ = w.Write(versions[r.URL.Path])
			})
			s := harness.NewStage(t)
			run := func(code, downloads int, args ...string) string {
				t.Helper()
				a := harness.Call{Env: server.env}.Must(t, code, append(args, s.Args...)...)
				if asked := int(server.asked.Swap(0)); asked != downloads {
					t.Errorf("%s made %d requests, want %d", args, asked, downloads)
				}
				t.Log(a.Stdout + a.Stderr)
				return a.Stdout + a.Stderr
			}
			apply := func(code, downloads int, file, motd string) string {
				t.Helper()
				label := strings.ReplaceAll(block, "VERSION", path.Base(file))
				s.Declare(t, fmt.Sprintf("name = \"web\"\nscroll \"app\" {\n%s {\nsource = %q\nsha256 = %q\n}\n}\n"+
					"scroll \"other\" {\nfile \"/etc/motd\" { content = %q }\n}\n", label, server.URL+file, oldSum, motd))
				run(0, 0, "plan")
				return run(code, downloads, "apply", "--auto-approve")
			}
			apply(0, 1, "/1.0.tgz", "one")
			before := treeLines(t, s.Root+"/opt")
			harness.SaysAll(t, apply(3, 1, "/1.1.tgz", "two"), oldSum, sumOf(versions["/1.1.tgz"]))
			saved := filepath.Join(t.TempDir(), "plan")
			run(0, 0, "plan", "--out", saved)
			a := harness.Call{Env: server.env}.Must(t, 1, append([]string{"apply", saved}, s.Args[:len(s.Args)-1]...)...)
			harness.SaysAll(t, a.Stderr, oldSum, sumOf(versions["/1.1.tgz"]))
			server.asked.Store(0)
			harness.Says(t, apply(3, 1, "/1.2.tgz", "two"), "404")
			sameLines(t, "after the refusals", before, treeLines(t, s.Root+"/opt"))
			if got := readTree(t, s.Root, "etc/motd"); got != "two" {
				t.Errorf("the other leaf's file holds %q", got)
			}

			apply(0, 1, "/mirror/1.0.tgz", "two")
			apply(0, 0, "/mirror/1.0.tgz", "three")
			run(0, 0, "rollback", "--auto-approve", "--to", "1")

			// After a destroy, the journal still has the bytes. They stand only for the URLs that gave them.
			run(0, 0, "destroy", "--auto-approve")
			harness.SaysAll(t, apply(3, 1, "/1.1.tgz", "one"), oldSum, sumOf(versions["/1.1.tgz"]))
			apply(0, 0, "/1.0.tgz", "one")

			server.Close()
			harness.Says(t, apply(3, 0, "/1.1.tgz", "one"), "apply again when the server answers")
			harness.Hides(t, "no effect on the host", run(2, 0, "plan", "--detailed-exitcode"))
		})
	}
}
