package facts

import (
	"context"
	"crypto/sha256"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"

	"golem/reconcilers/host"
	"golem/scrolls"
)

// An answer counts only if it has its checksum, or comes from the server with the certificate.
func TestHTTPDataMustMatchItsChecksumOrCertificate(t *testing.T) {
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "1.2.3\n") }))
	defer server.Close()
	plain := httptest.NewServer(server.Config.Handler)
	defer plain.Close()
	certificate := fmt.Sprintf("sha256 Fingerprint=%X", sha256.Sum256(server.Certificate().Raw))
	right, wrong := fmt.Sprintf("%x", sha256.Sum256([]byte("1.2.3\n"))), strings.Repeat("0", 64)
	read := ReadData(context.Background(), nil)
	for _, c := range []struct {
		attrs scrolls.Attrs
		fails bool
	}{
		{scrolls.Attrs{"url": server.URL, "certificate": certificate}, false},
		{scrolls.Attrs{"url": server.URL, "certificate": wrong}, true},
		{scrolls.Attrs{"url": plain.URL, "sha256": right}, false},
		{scrolls.Attrs{"url": plain.URL, "sha256": wrong}, true},
		{scrolls.Attrs{"url": server.URL, "sha256": right}, true}, // nobody vouches for its certificate
	} {
		if problems := checkHTTPData(c.attrs); len(problems) > 0 {
			t.Errorf("%v: %v", c.attrs, problems)
		}
		values, err := read(&scrolls.Glyph{Kind: "http", Attrs: c.attrs})
		if (err != nil) != c.fails || err == nil && values["body"] != "1.2.3\n" {
			t.Errorf("%v: %v %v", c.attrs, values, err)
		}
	}
	if len(checkHTTPData(scrolls.Attrs{"url": plain.URL})) == 0 {
		t.Error("an answer without a checksum is taken")
	}
}

// What a command prints is taken as a shell takes it. One that fails, or does not end, is no answer.
func TestADataCommandThatFailsOrHangsIsAnError(t *testing.T) {
	h, err := host.OpenHost("/")
	if err != nil {
		t.Fatal(err)
	}
	defer h.Close()
	h.Booted = true
	run := func(words ...any) (map[string]string, error) {
		return ReadData(context.Background(), h)(&scrolls.Glyph{Kind: "command", Attrs: scrolls.Attrs{"run": words, "timeout": "200ms"}})
	}
	if values, err := run("printf", "a\nb\n\n"); err != nil || values["stdout"] != "a\nb" {
		t.Errorf("%v %v", values, err)
	}
	if _, err := run("false"); err == nil {
		t.Error("a command that fails has an answer")
	}
	if _, err := run("sleep", "60"); err == nil || !strings.Contains(err.Error(), "still running") {
		t.Errorf("a command that hangs: %v", err)
	}
}

func TestCommandOutputIsReadInFullOrRejectedAtTheSizeLimit(t *testing.T) {
	h, err := host.OpenHost("/")
	if err != nil {
		t.Fatal(err)
	}
	defer h.Close()
	h.Booted = true
	run := func(line string) (map[string]string, error) {
		return ReadData(t.Context(), h)(&scrolls.Glyph{Kind: "command", Attrs: scrolls.Attrs{"run": []any{"sh", "-c", line}, "timeout": "20s"}})
	}
	values, err := run("seq 100000; seq 100000 >&2")
	if lines := strings.Count(values["stderr"], "\n") + 1; err != nil || lines != 100_000 || values["stderr"] != values["stdout"] {
		t.Errorf("stderr has %d lines: %v", lines, err)
	}
	for _, endless := range []string{"head -c 2000000 /dev/zero; sleep 60", "head -c 2000000 /dev/zero >&2; sleep 60"} {
		if _, err := run(endless); err == nil || !strings.Contains(err.Error(), "larger than 1 MiB") {
			t.Errorf("%s: %v", endless, err)
		}
	}
}

// A file is read below the root, through links, and only if it is one.
func TestAFileDataBlockResolvesPathsAndSymlinksInsideTheRootDirectory(t *testing.T) {
	root := t.TempDir()
	h, err := host.OpenHost(root)
	if err != nil {
		t.Fatal(err)
	}
	defer h.Close()
	if err := os.WriteFile(root+"/id", []byte("one\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink("/id", root+"/link"); err != nil {
		t.Fatal(err)
	}
	for path, want := range map[string]string{"/id": "one\n", "/link": "one\n", "/none": "", "/": ""} {
		values, err := ReadData(context.Background(), h)(&scrolls.Glyph{Kind: "file", Attrs: scrolls.Attrs{"path": path}})
		if values["content"] != want || (err != nil) != (want == "") {
			t.Errorf("%s: %q %v", path, values["content"], err)
		}
	}
}

func TestAPinnedCertificateIsEnforcedAfterARedirect(t *testing.T) {
	answer := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if to := r.URL.Query().Get("to"); to != "" {
			http.Redirect(w, r, to, http.StatusFound)
		}
	})
	pinned, plain := httptest.NewTLSServer(answer), httptest.NewServer(answer)
	defer pinned.Close()
	defer plain.Close()
	for to, refused := range map[string]bool{pinned.URL: false, plain.URL: true} {
		attrs := scrolls.Attrs{"url": pinned.URL + "/?to=" + to, "certificate": fmt.Sprintf("%x", sha256.Sum256(pinned.Certificate().Raw))}
		if _, err := ReadData(t.Context(), nil)(&scrolls.Glyph{Kind: "http", Attrs: attrs}); (err != nil) != refused {
			t.Errorf("a redirect to %s: %v", to, err)
		}
	}
}
