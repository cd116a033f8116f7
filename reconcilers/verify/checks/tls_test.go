package checks_test

import (
	"encoding/json"
	"encoding/pem"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golem/reconcilers/port"
	"golem/reconcilers/verify/checks"
	"golem/scrolls"
)

func TestATLSCheckComparesTheServedCertificateAndItsEnd(t *testing.T) {
	server := httptest.NewTLSServer(http.NotFoundHandler())
	defer server.Close()
	h := openHost(t)
	encode := func(kind string, data []byte) string {
		return string(pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: data}))
	}
	served, other := encode("CERTIFICATE", server.Certificate().Raw), encode("CERTIFICATE", []byte("other"))
	for name, text := range map[string]string{
		"chain": served + other, "with-key": encode("PRIVATE KEY", nil) + served, "other": other + served, "empty": "",
		"windows": "\ufeff" + strings.ReplaceAll(served, "\n", "\r\n"),
	} {
		if err := os.WriteFile(filepath.Join(h.Root, name), []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	daysLeft := int(time.Until(server.Certificate().NotAfter).Hours() / 24)
	for _, c := range []struct {
		attrs scrolls.Attrs
		want  string
	}{
		{scrolls.Attrs{"certificate": "/chain"}, "<nil>"},
		{scrolls.Attrs{"certificate": "/with-key"}, "<nil>"},
		{scrolls.Attrs{"certificate": "/windows"}, "<nil>"},
		{scrolls.Attrs{"certificate": "/other"}, "presents another certificate than that in /other"},
		{scrolls.Attrs{"certificate": "/empty"}, "has no certificate"},
		{scrolls.Attrs{"certificate": "/missing"}, "no such file"},
		{scrolls.Attrs{"days_left": json.Number(fmt.Sprint(daysLeft - 2))}, "<nil>"},
		{scrolls.Attrs{"days_left": json.Number(fmt.Sprint(daysLeft + 2))}, "expires on " + server.Certificate().NotAfter.Format(time.DateOnly)},
	} {
		attrs := scrolls.Attrs{"address": server.Listener.Addr().String()}
		maps.Copy(attrs, c.attrs)
		if err := checks.Run(t.Context(), port.NewWorld(h, nil), checkOf("tls", attrs)); !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%v: %v, want %q", c.attrs, err, c.want)
		}
	}
}

func TestAnHTTPCheckComesFromTheDeclaredAddress(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.WriteString(w, r.RemoteAddr) // the check reports a missing answer
	}))
	defer server.Close()
	check := checkOf("http", scrolls.Attrs{"url": server.URL, "from": "127.0.0.71", "contains": "127.0.0.71:"})
	if err := checks.Run(t.Context(), port.NewWorld(openHost(t), nil), check); err != nil {
		t.Error(err)
	}
}
