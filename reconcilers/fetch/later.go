package fetch

import (
	"os"

	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/scrolls/pattern"
)

// An earlier step may open a server: it brings a certificate, a name or a service. A kind that needs a download for its plan then
// leaves the glyph to the run (ADR 0057).

// Failure returns why a glyph's source could not be downloaded for this plan; nil if nobody has tried, and once the run has begun.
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

// MendedBy returns the From of a port.Unknown for a download in a leaf. It selects the turns that may let the download succeed.
func (e *DownloadError) MendedBy(w *port.World, leaf string) func(earlier *port.Turn) bool {
	return func(earlier *port.Turn) bool {
		switch {
		case e.Final:
			return false
		case isUntrusted(e):
			return earlier.RunsPrograms || trustPath().MatchString(earlier.Resource) || earlier.Resource == os.Getenv("SSL_CERT_FILE")
		}
		// A server that is away should stop the plan of its leaf, so programs of unrelated leaves do not count.
		return addressPath().MatchString(earlier.Resource) || earlier.RunsPrograms && (earlier.Leaf == leaf || w.LeafNeeds(leaf, earlier.Leaf))
	}
}
