// Package migrating has the contracts between the engine and the packages that migrate their data (ADR 0178).
package migrating

import (
	"sync"

	"golem/reconcilers/host"
)

const patternsKey = "the patterns of converts_data"

// SetPatterns tells how to read converts_data from a host's golem.hcl. Only a change of a package's version calls read.
func SetPatterns(h *host.Host, read func() []string) {
	host.Remember(&h.Cache, patternsKey, func() func() []string { return sync.OnceValue(read) })
}

// Patterns returns the patterns of the packages that the host's owner has named in converts_data.
func Patterns(h *host.Host) []string {
	if read, isSet := h.Cache.Recall(patternsKey).(func() []string); isSet {
		return read()
	}
	return nil
}
