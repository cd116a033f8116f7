package certificates

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"strings"
	"time"

	"golem/reconcilers/host/rootfs"
)

// handshakeTime limits a question to the local nginx.
const handshakeTime = 10 * time.Second

// A chain is a server's certificate, followed by the intermediate ones.
type chain []*x509.Certificate

// trustedRoots returns the host's certificate authorities. Go's own pool would miss one that the run has just added.
func trustedRoots(root rootfs.Root) *x509.CertPool {
	pool := x509.NewCertPool()
	for _, bundle := range []string{"/etc/ssl/certs/ca-certificates.crt", "/etc/pki/tls/certs/ca-bundle.crt"} {
		pool.AppendCertsFromPEM([]byte(root.Read(bundle)))
	}
	return pool
}

// parseChain returns the certificates of a PEM file, which may also have a key. It ends before the first that does not parse.
func parseChain(text string) (c chain) {
	rest := []byte(strings.ReplaceAll(text, "\ufeff", ""))
	for {
		var block *pem.Block
		if block, rest = pem.Decode(rest); block == nil {
			return c
		}
		if block.Type != "CERTIFICATE" {
			continue
		}
		certificate, err := x509.ParseCertificate(block.Bytes)
		if err != nil {
			return c
		}
		c = append(c, certificate)
	}
}

// servedChain returns the chain that a server presents for a name. The chain counts even if the handshake then fails, as it does
// with a server that wants a client's certificate. isSilent reports that the server did not answer in time.
func servedChain(ctx context.Context, address, name string) (served chain, isSilent bool) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), handshakeTime) // an interrupt lets the reload go on
	defer cancel()
	dialer := tls.Dialer{Config: &tls.Config{ServerName: name, InsecureSkipVerify: true, VerifyConnection: func(state tls.ConnectionState) error {
		served = state.PeerCertificates
		return nil
	}}}
	conn, err := dialer.DialContext(ctx, "tcp", address)
	if err == nil {
		err = conn.Close()
	}
	return served, served == nil && errors.Is(err, context.DeadlineExceeded)
}

// fault returns why a client would refuse the chain for a name, like "expired on 2026-01-02 03:04 UTC"; or "".
func (c chain) fault(name string, roots *x509.CertPool) string {
	const dateForm = "2006-01-02 15:04 MST"
	own, now, intermediates := c[0], time.Now(), x509.NewCertPool()
	for _, certificate := range c[1:] {
		intermediates.AddCert(certificate)
	}
	_, err := own.Verify(x509.VerifyOptions{DNSName: name, Roots: roots, Intermediates: intermediates, CurrentTime: now})
	switch {
	case err == nil:
		return ""
	case now.After(own.NotAfter):
		return "expired on " + own.NotAfter.UTC().Format(dateForm)
	case now.Before(own.NotBefore):
		return "is valid only from " + own.NotBefore.UTC().Format(dateForm)
	case errors.As(err, new(x509.HostnameError)) && len(own.DNSNames) > 0:
		return "is only for " + strings.Join(own.DNSNames, ", ")
	case errors.As(err, new(x509.UnknownAuthorityError)):
		return "leads to no authority that this host trusts: it is self-signed, or an intermediate certificate is missing or has expired"
	}
	return "is not valid: " + err.Error()
}
