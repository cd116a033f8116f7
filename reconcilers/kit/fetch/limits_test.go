package fetch

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golem/internal/phrases"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
)

// fetchEmpty downloads a file without content.
func fetchEmpty(t *testing.T, link string) error {
	t.Helper()
	h, err := host.OpenHost(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	defer h.Close()
	w := port.NewWorld(h, nil)
	defer w.Close()
	return fetch(t.Context(), w, link, filepath.Join(t.TempDir(), "file"), fmt.Sprintf("%x", sha256.Sum256(nil)))
}

func TestADownloadTrustsACertificateInstalledEarlierInTheRun(t *testing.T) {
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	server.Config.ErrorLog = log.New(io.Discard, "", 0)
	server.StartTLS()
	defer server.Close()
	bundle := filepath.Join(t.TempDir(), "bundle")
	t.Setenv("SSL_CERT_FILE", bundle)
	if err := fetchEmpty(t, server.URL); err == nil {
		t.Fatal("golem trusts an unknown certificate")
	}
	if err := os.WriteFile(bundle, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := fetchEmpty(t, server.URL); err != nil {
		t.Error(err)
	}
}

func TestADownloadThatGetsA404SuggestsCheckingTheURL(t *testing.T) {
	server := httptest.NewServer(http.NotFoundHandler())
	defer server.Close()
	if hint := phrases.HintOf(fetchEmpty(t, server.URL)); !strings.Contains(hint, "check the URL") {
		t.Errorf("the hint is %q", hint)
	}
}

func TestAnEndlessDownloadIsAbortedAndNotRetried(t *testing.T) {
	err := write(filepath.Join(t.TempDir(), "file"), &boundedReader{rand.Reader, 1 << 20}, "")
	if !errors.Is(err, errEndless) || host.Retryable(err) {
		t.Errorf("got %v, want a final %v", err, errEndless)
	}
}
