package funcs

import (
	"fmt"

	"go.yaml.in/yaml/v4"
)

// maxAliased limits the values that the aliases of a YAML document stand for. Ten short lines can stand for billions.
const maxAliased = 1_000_000

// A yamlSize is the size of a node with its aliases expanded.
type yamlSize struct{ values, bytes int }

func (s *yamlSize) add(more yamlSize) { s.values, s.bytes = s.values+more.values, s.bytes+more.bytes }

// An aliasCounter adds up what a document's aliases stand for, without expanding them.
type aliasCounter struct {
	anchored map[*yaml.Node]yamlSize
	aliased  yamlSize
}

func checkAliases(doc *yaml.Node) error {
	_, err := (&aliasCounter{anchored: map[*yaml.Node]yamlSize{}}).measure(doc)
	return err
}

// measure returns a node's size. An anchor comes before its aliases, so its size is known by then.
func (c *aliasCounter) measure(n *yaml.Node) (yamlSize, error) {
	if n.Kind == yaml.AliasNode {
		size := c.anchored[n.Alias] // 0 for a cycle, which cty's parser refuses
		switch c.aliased.add(size); {
		case c.aliased.values > maxAliased:
			return size, fmt.Errorf("its aliases stand for more than %d values, in line %d", maxAliased, n.Line)
		case c.aliased.bytes > MaxValue:
			return size, fmt.Errorf("its aliases stand for more than %d MiB, in line %d", MaxValue>>20, n.Line)
		}
		return size, nil
	}
	size := yamlSize{1, len(n.Value)}
	for _, child := range n.Content {
		inner, err := c.measure(child)
		if err != nil {
			return size, err
		}
		size.add(inner)
	}
	if n.Anchor != "" {
		c.anchored[n] = size
	}
	return size, nil
}
