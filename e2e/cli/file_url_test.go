package cli

import (
	"crypto/sha256"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
)

// TestAFileFromAURLIsKnownByItsChecksum: an apply downloads it once, and the journal has it from then on.
func TestAFileFromAURLIsKnownByItsChecksum(t *testing.T) {
	const text = "#!/bin/sh\necho tool\n"
	server := newShop(t, func(_ *shop, w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/tool" {
			http.NotFound(w, r)
			return
		}
		_, _ = w.Write([]byte(text))
	})
	s := harness.NewStage(t)
	before := treeLines(t, s.Root)
	c := harness.Call{Env: server.env}
	run := func(code int, args ...string) harness.Answer {
		t.Helper()
		return c.Must(t, code, append(args, s.Args...)...)
	}
	declare := func(url string, sum any, more string) {
		s.Declare(t, fmt.Sprintf("name = \"web\"\npolicy {\n  retry { max_attempts = 1 }\n}\nfile \"/usr/local/bin/tool\" {\n  source = %q\n  sha256 = \"%x\"\n  mode   = \"0755\"\n}\n%s", url, sum, more))
	}
	sum := sha256.Sum256([]byte(text))
	declare(server.URL+"/tool", sha256.Sum256(nil), "")
	a := run(1, "apply", "--auto-approve")
	harness.Says(t, a.Stdout+a.Stderr, "has the sha256 "+fmt.Sprintf("%x", sum))
	declare(strings.Replace(server.URL, "https", "ftp", 1)+"/tool", sum, "")
	harness.Says(t, run(1, "plan").Stderr, "Not an https URL")
	s.Declare(t, fmt.Sprintf("name = \"web\"\nfile \"/x\" { source = %q }\n", server.URL+"/tool"))
	harness.Says(t, run(1, "plan").Stderr, "File without a checksum")
	sameLines(t, "after what was refused", before, treeLines(t, s.Root))

	declare(server.URL+"/tool", sum, "")
	harness.Says(t, run(0, "plan").Stdout, "+ file:/usr/local/bin/tool create")
	run(0, "apply", "--auto-approve")
	if got := readTree(t, s.Root, "usr/local/bin/tool"); got != text {
		t.Errorf("the file has %q", got)
	}
	asked := server.asked.Load()
	server.Close()
	harness.Says(t, run(0, "plan").Stdout, "No changes.")
	s.Write(t, "usr/local/bin/tool", "by hand")
	run(0, "apply", "--auto-approve")
	if got := readTree(t, s.Root, "usr/local/bin/tool"); got != text || server.asked.Load() != asked {
		t.Errorf("the repair left %q, after %d more requests", got, server.asked.Load()-asked)
	}
	run(0, "destroy", "--auto-approve")
	sameLines(t, "after destroy", before, treeLines(t, s.Root))
}

func TestAnHTTPSourceIsAcceptedWithItsChecksum(t *testing.T) {
	t.Parallel()
	const text = "the tool\n"
	mux := http.NewServeMux()
	mux.Handle("/moved", http.RedirectHandler("/tool", http.StatusFound))
	mux.HandleFunc("/tool", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, text) })
	server := httptest.NewServer(mux)
	defer server.Close()
	s := harness.NewStage(t)
	apply := func(code int, content string) harness.Answer {
		t.Helper()
		s.Declare(t, fmt.Sprintf("name = \"web\"\nfile \"/tool\" {\n  source = %q\n  sha256 = \"%x\"\n}\n", server.URL+"/moved", sha256.Sum256([]byte(content))))
		return s.Run(t, code, "apply", "--auto-approve")
	}
	a := apply(1, "another tool")
	harness.Says(t, a.Stdout+a.Stderr, "has the sha256 ")
	apply(0, text)
	if got := readTree(t, s.Root, "tool"); got != text {
		t.Errorf("the file has %q", got)
	}
}
