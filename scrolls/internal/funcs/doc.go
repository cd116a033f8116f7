// Package funcs has the functions of the language that read nothing but their arguments. functions.go lists them.
//
// The functions that read files belong to a load, and stay in package scrolls. scrolls/functions_test.go calls every
// function from a scroll, and compares its answer with terraform's.
package funcs
