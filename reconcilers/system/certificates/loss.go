// Package certificates finds a domain whose valid certificate a reload of nginx would replace with an invalid one.
//
// It compares the files that nginx is about to load with the certificates that nginx presents. So it needs no record, and no
// visitor ever gets the invalid certificate. loss.go makes the comparison, sites.go lists nginx's domains, and chain.go reads and
// judges certificates.
package certificates

import (
	"context"
	"crypto/x509"
	"fmt"
	"slices"
	"sync"

	"golem/reconcilers/host"
	"golem/reconcilers/host/rootfs"
	"golem/reconcilers/system/configtest"
	"golem/reconcilers/system/nginx"
)

// Unit is the server whose certificates FindLoss compares.
const Unit = "nginx.service"

// A Loss describes a domain that would lose its valid certificate. The zero Loss means that there is none.
type Loss struct {
	Check       string // like "certificate:example.org", for ignore_checks
	Cause, Hint string
}

// FindLoss returns the first domain for which nginx presents a valid certificate, and has an invalid one in its files.
//
// An undo may return to an invalid certificate. So it is held back only by a loss that this process has found before: nginx has
// then never loaded the invalid files, and they are still there.
func FindLoss(ctx context.Context, h *host.Host) Loss {
	root := rootfs.Root(h.Root)
	found := host.Remember(&h.Cache, "lost certificates", func() map[string]bool { return map[string]bool{} })
	c := comparison{host: h, roots: sync.OnceValue(func() *x509.CertPool { return trustedRoots(root) }), isSilent: map[string]bool{}}
	for _, s := range sitesOf(nginx.Read(root, nil)) {
		check := "certificate:" + s.domain
		if configtest.IsIgnored(h, check) || (host.IsInUndo(ctx) && !found[check]) {
			continue
		}
		if file, fault := c.compare(ctx, s); fault != "" {
			found[check] = true
			return Loss{
				Check: check,
				Cause: fmt.Sprintf("%s has a valid certificate now, but the one in %s %s", s.domain, host.Quoted(file), fault),
				Hint: "correct the certificate, or first remove the domain from its site; " +
					fmt.Sprintf("if the loss is meant, add %q to the policy's ignore_checks", check),
			}
		}
	}
	return Loss{}
}

// A comparison holds what the sites of one configuration share.
type comparison struct {
	host     *host.Host
	roots    func() *x509.CertPool
	isSilent map[string]bool // the addresses at which nginx has not answered in time
}

// compare returns the file that would replace a site's valid certificate, with its fault; or "" for both.
func (c comparison) compare(ctx context.Context, s site) (file, fault string) {
	chains := map[string]chain{}
	for _, file := range s.files {
		if read := parseChain(rootfs.Root(c.host.Root).Read(file)); len(read) > 0 { // nginx's own test judges an unreadable file
			chains[file] = read
		}
	}
	invalid := slices.DeleteFunc(slices.Clone(s.files), func(file string) bool {
		return chains[file] == nil || chains[file].fault(s.serverName(), c.roots()) == ""
	})
	if len(invalid) == 0 {
		return "", ""
	}
	served := c.ask(ctx, s)
	if len(served) == 0 || served.fault(s.serverName(), c.roots()) != "" {
		return "", ""
	}
	// A site may have one certificate for RSA and one for ECDSA, and nginx has presented only one of them.
	hasServedType := func(file string) bool {
		return chains[file] != nil && chains[file][0].PublicKeyAlgorithm == served[0].PublicKeyAlgorithm
	}
	for _, file := range invalid {
		if hasServedType(file) || !slices.ContainsFunc(s.files, hasServedType) {
			return file, chains[file].fault(s.serverName(), c.roots())
		}
	}
	return "", ""
}

// ask returns the chain that nginx presents for a site, or nil. A site that refuses the connection has no certificate to lose.
func (c comparison) ask(ctx context.Context, s site) chain {
	if c.isSilent[s.address] {
		return nil
	}
	served, isSilent := servedChain(ctx, s.address, s.serverName())
	if isSilent {
		c.isSilent[s.address] = true
		c.host.Unanswered.AddNote("nginx gave no answer at %s, so golem could not compare its certificates with the new ones.", s.address)
	}
	return served
}
