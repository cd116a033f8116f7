// Package enginetest has the tests of package mount that run the engine. Beside the tests inside that package, they would
// make go test compile the engine again.
package enginetest
