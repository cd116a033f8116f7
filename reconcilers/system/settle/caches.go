package settle

import (
	"slices"
	"strings"

	"golem/reconcilers/host/proc"
)

// MayCache reports whether a process of the host, or of its containers, may answer requests from a cache. Such a cache
// outlives a reload, and hides the failure of any server behind it.
func MayCache(root string) bool {
	all, err := proc.All(root)
	return err != nil || slices.ContainsFunc(all, isCache)
}

func isCache(p proc.Process) bool {
	switch p.Name() {
	case "varnishd", "squid":
		return true
	case "nginx", "openresty":
		return strings.Contains(p.Read("cmdline"), "cache manager")
	case "apache2", "httpd":
		return strings.Contains(p.Read("maps"), "/mod_cache.so")
	}
	return false
}
