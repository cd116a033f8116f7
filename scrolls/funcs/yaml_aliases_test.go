package funcs

import (
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v4"
)

func TestAliasesMayReachTheirLimitsButNotPassThem(t *testing.T) {
	for name, c := range map[string]struct {
		anchored *yaml.Node
		aliases  int
	}{
		"text":   {&yaml.Node{Anchor: "a", Value: strings.Repeat("x", MaxValue/1024)}, 1024},
		"values": {&yaml.Node{Anchor: "a", Content: slices.Repeat([]*yaml.Node{{}}, 999)}, maxAliased / 1000},
	} {
		check := func(aliases int) error {
			uses := slices.Repeat([]*yaml.Node{{Kind: yaml.AliasNode, Alias: c.anchored}}, aliases)
			return checkAliases(&yaml.Node{Content: append([]*yaml.Node{c.anchored}, uses...)})
		}
		if at, past := check(c.aliases), check(c.aliases+1); at != nil || past == nil {
			t.Errorf("%s: %v at the limit, and %v past it", name, at, past)
		}
	}
}
