package certificates

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golem/reconcilers/host"
	"golem/reconcilers/system/configtest"
)

// An issued certificate has its key, and the intermediate certificates.
type issued struct {
	chain chain
	key   crypto.Signer
}

// issue signs a template with a new key. Without an issuer, the certificate is self-signed.
func issue(t *testing.T, issuer *issued, template x509.Certificate, key crypto.Signer) *issued {
	t.Helper()
	if template.NotAfter.IsZero() {
		template.NotAfter = time.Now().Add(time.Hour)
	}
	template.BasicConstraintsValid = true
	parent, signer := &template, key
	if issuer != nil {
		parent, signer = issuer.chain[0], issuer.key
	}
	data, err := x509.CreateCertificate(rand.Reader, &template, parent, key.Public(), signer)
	if err != nil {
		t.Fatal(err)
	}
	own, err := x509.ParseCertificate(data)
	if err != nil {
		t.Fatal(err)
	}
	if issuer == nil {
		return &issued{chain{own}, key}
	}
	return &issued{append(chain{own}, issuer.chain...), key}
}

func (c chain) text() string {
	var text strings.Builder
	for _, certificate := range c {
		text.Write(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certificate.Raw}))
	}
	return text.String()
}

// A testHost trusts an authority, whose intermediate certificate signs the others.
type testHost struct {
	*host.Host
	t            *testing.T
	key          crypto.Signer
	intermediate *issued
}

func newTestHost(t *testing.T) testHost {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	root := issue(t, nil, x509.Certificate{Subject: pkix.Name{CommonName: "root"}, IsCA: true}, key)
	h := testHost{&host.Host{Root: t.TempDir()}, t, key, issue(t, root, x509.Certificate{Subject: pkix.Name{CommonName: "middle"}, IsCA: true}, key)}
	h.write("/etc/ssl/certs/ca-certificates.crt", root.chain.text())
	return h
}

func (h testHost) write(file, text string) {
	if err := errors.Join(os.MkdirAll(filepath.Dir(h.Root+file), 0o755), os.WriteFile(h.Root+file, []byte(text), 0o644)); err != nil {
		h.t.Fatal(err)
	}
}

func (h testHost) signed(template x509.Certificate) chain {
	return issue(h.t, h.intermediate, template, h.key).chain
}

func named(domains ...string) x509.Certificate { return x509.Certificate{DNSNames: domains} }

// serve starts a server that presents a chain, and writes nginx's configuration, in which ADDRESS stands for that server.
func (h testHost) serve(served chain, config string) *httptest.Server {
	certificate := tls.Certificate{PrivateKey: h.key}
	for _, one := range served {
		certificate.Certificate = append(certificate.Certificate, one.Raw)
	}
	server := httptest.NewUnstartedServer(http.NotFoundHandler())
	server.TLS = &tls.Config{Certificates: []tls.Certificate{certificate}}
	server.StartTLS()
	h.t.Cleanup(server.Close)
	h.write("/etc/nginx/nginx.conf", "http { "+strings.ReplaceAll(config, "ADDRESS", server.Listener.Addr().String())+" }")
	return server
}

func (h testHost) wantLoss(rule string, got Loss, want string) {
	h.t.Helper()
	if !strings.Contains(got.Cause, want) || (want == "") != (got == Loss{}) {
		h.t.Errorf("%s: got %q, want %q", rule, got.Cause, want)
	}
}

const shop = "server { listen ADDRESS ssl; server_name shop.test *.shop.test; ssl_certificate /new.pem; }"

func TestOnlyAValidCertificateMustBeReplacedWithAValidOne(t *testing.T) {
	h := newTestHost(t)
	both := named("shop.test", "*.shop.test")
	expired, early := both, both
	expired.NotAfter, early.NotBefore = time.Now().Add(-time.Hour), time.Now().Add(time.Minute)
	valid, homemade := h.signed(both), issue(t, nil, both, h.key).chain
	for rule, c := range map[string]struct {
		served, file chain
		want         string
	}{
		"a renewal":               {valid, h.signed(both), ""},
		"without the domain":      {valid, h.signed(named("*.shop.test")), "shop.test has a valid certificate now, but the one in /new.pem is only for *.shop.test"},
		"without the wildcard":    {valid, h.signed(named("shop.test")), "*.shop.test has a valid"},
		"without an intermediate": {valid, valid[:1], "an intermediate certificate is missing"},
		"expired":                 {valid, h.signed(expired), "expired on"},
		"not valid yet":           {valid, h.signed(early), "is valid only from"},
		"valid to self-signed":    {valid, homemade, "it is self-signed"},
		"self-signed all along":   {homemade, issue(t, nil, both, h.key).chain, ""},
		"expired all along":       {h.signed(expired), homemade, ""},
		"a name that never had":   {h.signed(named("shop.test")), h.signed(named("shop.test")), ""},
	} {
		h.serve(c.served, shop)
		h.write("/new.pem", c.file.text())
		h.wantLoss(rule, FindLoss(t.Context(), h.Host), c.want)
	}
}

func TestADomainsFilesAreThoseThatNginxWouldUse(t *testing.T) {
	h := newTestHost(t)
	valid := h.signed(named("shop.test", "*.shop.test"))
	otherType := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
	h.write("/good.pem", valid.text())
	h.write("/etc/nginx/bad.pem", valid[:1].text())
	h.write("/other-type.pem", issue(t, nil, named("shop.test"), otherType).chain.text())
	server := func(directives string) string {
		return "server { listen ADDRESS ssl; server_name shop.test; " + directives + " }"
	}
	const good, bad, lost = "ssl_certificate /good.pem;", "ssl_certificate bad.pem;", "/etc/nginx/bad.pem"
	for rule, c := range map[string]struct{ config, want string }{
		"from the http block":         {server("") + bad, lost},
		"the server's own":            {bad + server(good), ""},
		"the first server of a name":  {server(good) + server(bad), ""},
		"ssl from another server":     {"server { listen ADDRESS ssl; " + good + " } server { listen ADDRESS; server_name .Shop.test; " + bad + " }", lost},
		"without TLS":                 {"server { listen ADDRESS; server_name shop.test; " + bad + " }", ""},
		"names that are no domains":   {"server { listen ADDRESS ssl; server_name _ ~^shop shop.*; " + bad + " }", ""},
		"a path with a variable":      {server("ssl_certificate /$ssl_server_name.pem;"), ""},
		"a second type of key":        {server(good + "ssl_certificate /other-type.pem;"), ""},
		"the served one of two types": {server(bad + "ssl_certificate /other-type.pem;"), lost},
		"a change of the key's type":  {server("ssl_certificate /other-type.pem;"), "/other-type.pem"},
	} {
		h.serve(valid, c.config)
		h.wantLoss(rule, FindLoss(t.Context(), h.Host), c.want)
	}
}

func TestAnUndoIsHeldBackOnlyByALossThatItsRunHasFound(t *testing.T) {
	h := newTestHost(t)
	valid := h.signed(named("shop.test", "*.shop.test"))
	server := h.serve(valid, shop)
	h.write("/new.pem", valid[:1].text())
	undo := host.InUndo(t.Context())
	h.wantLoss("an undo", FindLoss(undo, h.Host), "")
	h.wantLoss("an apply", FindLoss(t.Context(), h.Host), "/new.pem")
	h.wantLoss("the undo of that apply", FindLoss(undo, h.Host), "/new.pem")

	configtest.Ignore(h.Host, []string{"certificate:*shop.test"})
	h.wantLoss("with ignore_checks", FindLoss(t.Context(), h.Host), "")
	configtest.Ignore(h.Host, nil)
	server.Close()
	h.wantLoss("without a server", FindLoss(t.Context(), h.Host), "")
}
