// Package help generates golem's built-in documentation: the examples of --help (examples.go), the manual pages
// (manual.go), golem explain (explain.go, page.go), the JSON Schema and snippets for editors (schema.go), and shell
// completions (complete.go). Its sources are the command definitions, the kinds and the embedded docs.
package help
