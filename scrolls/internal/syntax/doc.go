// Package syntax rejects HCL source that would exhaust the stack or the memory of the parser in hashicorp/hcl.
package syntax
