package packages

import (
	"iter"
	"slices"
	"strings"

	"golem/reconcilers/internal/dpkg"
	"golem/reconcilers/packages/internal/apt"
)

// latest is the version of a glyph that keeps its package current.
const latest = "latest"

// versionFits says whether a version is the one that a glyph asks for. A wish that ends with
// "*" fits every version that begins so, and an empty one or latest fits all.
func versionFits(wish, version string) bool {
	if wish == latest {
		return true
	}
	if prefix, glob := strings.CutSuffix(wish, "*"); glob {
		return strings.HasPrefix(version, prefix)
	}
	return wish == "" || wish == version
}

// newest returns the newest of the versions that fit a wish; "" if none does.
func newest(wish string, versions iter.Seq[string]) string {
	best := ""
	for v := range versions {
		if versionFits(wish, v) && (best == "" || dpkg.CompareVersions(v, best) > 0) {
			best = v
		}
	}
	return best
}

// pick chooses a version that fits a wish: apt's candidate, or else the newest. It returns ""
// if none fits.
func pick(o *apt.Offer, wish string) string {
	switch {
	case o == nil:
		return ""
	case o.Candidate != "" && versionFits(wish, o.Candidate) && slices.Contains(o.Versions, o.Candidate):
		return o.Candidate
	case wish == "":
		return ""
	}
	return newest(wish, slices.Values(o.Versions))
}
