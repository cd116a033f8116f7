// Package help makes the texts in which golem describes itself: the examples of --help (examples.go), the manual pages
// (manual.go), golem explain (explain.go, page.go), the JSON Schema and snippets for editors (schema.go), and the
// shells' completions (complete.go). They come from the commands' definitions, the kinds and the embedded docs.
package help
