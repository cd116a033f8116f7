package servers

import (
	"slices"

	"golem/reconcilers/host/proc"
)

// MayCache reports whether a process of the host, or of its containers, may answer requests from a cache. Such a cache
// outlives a reload, and hides the failure of any server behind it.
func MayCache(root string) bool {
	all, err := proc.All(root)
	return err != nil || slices.ContainsFunc(all, isCache)
}

func isCache(p proc.Process) bool {
	s := OfProcess(p.Name())
	return s != nil && s.Caches != nil && s.Caches(p)
}

func alwaysCaches(proc.Process) bool { return true }
