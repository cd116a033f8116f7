package fetch

import (
	"bytes"
	"compress/gzip"
	"context"
	"crypto/sha256"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"
	"time"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
)

// TestADownloadIsNotDecompressed has a server that calls a compressed file an encoding of its content, as some do
// with .tar.gz.
func TestADownloadIsNotDecompressed(t *testing.T) {
	var zipped bytes.Buffer
	z := gzip.NewWriter(&zipped)
	_, _ = z.Write([]byte("content")) // never fails in memory
	if err := z.Close(); err != nil {
		t.Fatal(err)
	}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Encoding", "gzip")
		_, _ = w.Write(zipped.Bytes())
	}))
	defer server.Close()
	h, err := host.OpenHost(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	defer h.Close()
	w := port.NewWorld(h, nil)
	defer w.Close()
	w.Timeout = 10 * time.Second
	file := filepath.Join(t.TempDir(), "a.tgz")
	if err := fetch(context.Background(), w, server.URL+"/a.tgz", file, fmt.Sprintf("%x", sha256.Sum256(zipped.Bytes()))); err != nil {
		t.Fatal(err)
	}
	if got, err := os.ReadFile(file); err != nil || !bytes.Equal(got, zipped.Bytes()) {
		t.Errorf("the file holds %d bytes, and %d lie there (%v)", len(got), zipped.Len(), err)
	}
}
