// Package funcs implements the scroll functions that depend only on their arguments. functions.go lists them.
//
// Functions that read files need the loader's state, so they are in package scrolls. scrolls/functions_test.go calls
// every function from a scroll, and compares its result with terraform's.
package funcs
