package fetch

import (
	"os"

	"golem/internal/pattern"
	"golem/reconcilers/port"
	"golem/scrolls"
)

// An earlier step may make a server reachable, by adding a certificate, a host name or a service. If a download fails
// during the plan, the kind can therefore defer the glyph to the apply (docs/design/plans.md).

// Failure returns the error of this plan's attempt to download a glyph's source, or nil. It is always nil during an apply.
func Failure(w *port.World, g *scrolls.Glyph) *DownloadError {
	if w.Applying {
		return nil
	}
	c := cacheOf(w.Host)
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.failures[Checksum(g.Attrs)]
}

var (
	trustPath   = pattern.Of(`^/etc/(ssl|pki)/`)
	addressPath = pattern.Of(`^/etc/(hosts|resolv\.conf)$`)
)

// MendedBy returns a predicate for port.Unknown.From. It is true for a change, earlier in the plan, that may make the
// failed download succeed, like adding a CA certificate.
func (e *DownloadError) MendedBy(w *port.World, leaf string) func(earlier *port.Turn) bool {
	return func(earlier *port.Turn) bool {
		switch {
		case e.Final:
			return false
		case isUntrusted(e):
			return earlier.RunsPrograms || trustPath().MatchString(earlier.Resource) || earlier.Resource == os.Getenv("SSL_CERT_FILE")
		}
		// Any program might start the server. Count only those in this group of glyphs (leaf) and in the groups that it
		// needs, so that the plan still reports a real outage.
		mayStartServer := earlier.RunsPrograms && (earlier.Leaf == leaf || w.LeafNeeds(leaf, earlier.Leaf))
		return addressPath().MatchString(earlier.Resource) || mayStartServer
	}
}
