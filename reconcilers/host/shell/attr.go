package shell

import (
	"github.com/zclconf/go-cty/cty"

	"golem/scrolls"
)

// Attr declares attr as an argument that holds a shell line, or a program and its arguments.
func Attr(attr scrolls.Attr) scrolls.Attr {
	attr.Type, attr.Argv, attr.OrString, attr.TypeText = cty.List(cty.String), true, true, TypeText
	attr.Hint = `Write a shell line like "make -C /srv/app", or a list like ["make", "-C", "/srv/app"].`
	return attr
}

// Normalize replaces a shell line in an argument with the list that runs it, so that the two forms are one glyph.
func Normalize(a scrolls.Attrs, attr string) {
	if _, isLine := a[attr].(string); !isLine {
		return
	}
	list := []any{}
	for _, word := range Argv(a, attr) {
		list = append(list, word)
	}
	a[attr] = list
}
