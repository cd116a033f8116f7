package checks

import (
	"errors"
	"maps"
	"net"
	"syscall"

	"golem/scrolls"
)

// These functions help the engine to decide when to ask a check.

// AsksNetwork reports whether a check only asks a server, whose answer may come from a cache.
func AsksNetwork(g *scrolls.Glyph) bool {
	return g.Kind == httpKind.Name || g.Kind == tcpKind.Name || g.Kind == tlsKind.Name
}

// Waits reports whether a check watches a unit for some time.
func Waits(g *scrolls.Glyph) bool { return g.Kind == unitKind.Name }

// WithoutWait returns a check that looks only once. It returns g itself unless g Waits.
func WithoutWait(g *scrolls.Glyph) *scrolls.Glyph {
	if !Waits(g) {
		return g
	}
	once := &scrolls.Glyph{Kind: g.Kind, Key: g.Key, Secret: g.Secret, Attrs: maps.Clone(g.Attrs)}
	once.Attrs["for"] = "0s"
	return once
}

// RefusedPort returns the TCP port that has refused the connection of a failed check, or 0.
func RefusedPort(failure error) int {
	if failed, ok := errors.AsType[*Error](failure); ok {
		return failed.refusedPort
	}
	return 0
}

func refusedPortIn(err error) int {
	dial, ok := errors.AsType[*net.OpError](err)
	if !ok || !errors.Is(err, syscall.ECONNREFUSED) {
		return 0
	}
	if address, isTCP := dial.Addr.(*net.TCPAddr); isTCP {
		return address.Port
	}
	return 0
}
