// Package syntax parses HCL into the syntax tree of hashicorp/hcl, faster than the library and within limits.
//
// plain.go and plain_value.go parse the plain blocks that most of a scroll consists of. They give everything else, and
// every file with a mistake, to the library; the tests hold both trees equal. nesting.go refuses source that would use
// up the stack or the memory of either parser.
package syntax
