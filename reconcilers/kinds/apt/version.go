package apt

import (
	"iter"
	"slices"

	"golem/reconcilers/system/aptget"
	"golem/reconcilers/system/dpkg"
)

// latest is the value of the "version" argument that makes each apply install the newest version.
const latest = "latest"

// newest returns the newest of the versions that match a glyph's "version" argument, or "".
func newest(wish string, versions iter.Seq[string]) string {
	best := ""
	for v := range versions {
		if dpkg.Fits(wish, v) && (best == "" || dpkg.CompareVersions(v, best) > 0) {
			best = v
		}
	}
	return best
}

// pick chooses the version to install for a glyph's "version" argument. It prefers apt's candidate, if that matches.
// Otherwise it returns the newest match, or "" if there is none or the argument is empty.
func pick(o *aptget.Offer, wish string) string {
	switch {
	case o == nil:
		return ""
	case o.Candidate != "" && dpkg.Fits(wish, o.Candidate) && slices.Contains(o.Versions, o.Candidate):
		return o.Candidate
	case wish == "":
		return ""
	}
	return newest(wish, slices.Values(o.Versions))
}
