package fetch

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net/http"
	"os"
)

// bundles are the files in which Linux distributions keep the certificates that the host trusts.
var bundles = []string{"/etc/ssl/certs/ca-certificates.crt", "/etc/pki/tls/certs/ca-bundle.crt", "/etc/ssl/ca-bundle.pem", "/etc/ssl/cert.pem"}

// get sends a request. Go reads the host's certificates once, and a step of this run may have added one since. So get reads them
// again before it gives up on an unknown authority.
func get(req *http.Request) (*http.Response, error) {
	client := &http.Client{CheckRedirect: checkRedirect}
	defer client.CloseIdleConnections()
	answer, err := client.Do(req)
	usual, ok := http.DefaultTransport.(*http.Transport)
	if !ok || !isUntrusted(err) {
		return answer, err
	}
	again := usual.Clone()
	again.TLSClientConfig, again.DisableKeepAlives = &tls.Config{RootCAs: currentRoots()}, true
	client.Transport = again
	return client.Do(req)
}

// isUntrusted reports whether a request failed because the host lacks the certificate of the server's authority.
func isUntrusted(err error) bool {
	return errors.As(err, new(x509.UnknownAuthorityError)) || errors.As(err, new(x509.SystemRootsError))
}

// currentRoots returns the certificates of the host's bundle as it is now.
func currentRoots() *x509.CertPool {
	files, pool := bundles, x509.NewCertPool()
	if own := os.Getenv("SSL_CERT_FILE"); own != "" {
		files = []string{own}
	}
	for _, file := range files {
		if text, err := os.ReadFile(file); err == nil && pool.AppendCertsFromPEM(text) {
			break
		}
	}
	return pool
}
