// Package syntax guards the parser in hashicorp/hcl. It rejects source that would exhaust the parser's stack or memory
// (nesting.go), and spares the parser the text of long templates, for which it needs quadratic time (parse.go).
//
// Both need the lexer's tokens. An estimate (estimate.go) shows that most source needs neither, and so is lexed only once.
package syntax
