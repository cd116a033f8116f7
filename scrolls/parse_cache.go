package scrolls

import (
	"sync"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"

	"golem/scrolls/syntax"
)

// maxCachedSource limits the bytes of source in a ParseCache, because templatestring can make any number of templates.
const maxCachedSource = 16 << 20

// A ParseCache lets several loads parse each file and template once. They share the syntax trees, so no load may change
// a tree. The zero value is ready to use, and it is safe for concurrent use.
type ParseCache struct {
	mu      sync.Mutex
	results map[parseKey]func() parseResult
	size    int
}

type parseKey struct {
	name, text string
	isTemplate bool
}

type parseResult struct {
	file     *hcl.File
	template hclsyntax.Expression
	diags    hcl.Diagnostics
	err      error
}

// file is like parseFile.
func (c *ParseCache) file(src []byte, name string) (*hcl.File, hcl.Diagnostics) {
	r := c.once(parseKey{name: name, text: string(src)}, func() (r parseResult) {
		r.file, r.diags = parseFile(src, name)
		return r
	})
	return r.file, r.diags
}

// template parses a bare template. It returns an error if the template exceeds the parser's limits.
func (c *ParseCache) template(text, name string) (hclsyntax.Expression, hcl.Diagnostics, error) {
	r := c.once(parseKey{name: name, text: text, isTemplate: true}, func() (r parseResult) {
		src := []byte(text)
		if r.err = syntax.CheckTemplate(src, name); r.err != nil {
			return r
		}
		if r.template, r.diags = syntax.ParseTemplate(src, name); !r.diags.HasErrors() {
			r.template = replaceOperators(r.template)
		}
		return r
	})
	return r.template, r.diags, r.err
}

// once calls parse only for a new key. It returns copies of the diagnostics, which callers may rewrite.
func (c *ParseCache) once(key parseKey, parse func() parseResult) parseResult {
	c.mu.Lock()
	result := c.results[key]
	if result == nil {
		if c.results == nil || c.size > maxCachedSource {
			c.results, c.size = map[parseKey]func() parseResult{}, 0
		}
		result = sync.OnceValue(parse)
		c.results[key] = result
		c.size += len(key.text)
	}
	c.mu.Unlock()
	r := result()
	var copies hcl.Diagnostics
	for _, d := range r.diags {
		copies = append(copies, new(*d))
	}
	r.diags = copies
	return r
}
