package plan

import (
	"path"
	"strings"

	"golem/reconcilers/port"
)

// matches reports whether pattern matches the glyph's leaf or its key. Keys are matched as in a trigger.
func (n candidate) matches(pattern string) bool {
	return port.Trigger{On: []string{pattern, escapeBrackets(pattern)}}.Matches(n.key) || matchesLeaf(n.leaf, pattern)
}

// matchesLeaf reports whether pattern matches leaf or one of its ancestors. A pattern segment without brackets, like
// site, matches every instance of a for_each block, like site["a"].
func matchesLeaf(leaf, pattern string) bool {
	for at := leaf; at != ""; at = parentLeaf(at) {
		if ok, _ := path.Match(pattern, at); ok || at == pattern {
			return true
		}
	}
	has, wants := parseLeafPath(leaf), parseLeafPath(pattern)
	if len(has) < len(wants) {
		return false
	}
	for i, want := range wants {
		if !want.matches(has[i]) {
			return false
		}
	}
	return true
}

// A leafSegment is one segment of a leaf's path: a block name and an optional for_each key, with its brackets.
type leafSegment struct{ block, key string }

// matches reports whether the pattern segment s matches other. Within a for_each key, * also matches slashes.
func (s leafSegment) matches(other leafSegment) bool {
	if ok, _ := path.Match(s.block, other.block); !ok && s.block != other.block {
		return false
	}
	if s.key == "" || s.key == other.key {
		return true
	}
	flat := strings.NewReplacer("/", "\x00")
	ok, err := path.Match(flat.Replace(escapeBrackets(s.key)), flat.Replace(other.key))
	return err == nil && ok
}

// parseLeafPath splits a leaf's path, or a pattern for one, into segments.
func parseLeafPath(path string) []leafSegment {
	var all []leafSegment
	for _, step := range splitLeafPath(path) {
		block, _, _ := strings.Cut(step, "[")
		all = append(all, leafSegment{block, step[len(block):]})
	}
	return all
}

// escapeBrackets escapes [ and ] so that they match literally, as in a for_each key.
func escapeBrackets(pattern string) string {
	return strings.NewReplacer(`[`, `\[`, `]`, `\]`).Replace(pattern)
}
