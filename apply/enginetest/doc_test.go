// Package enginetest has the tests of package apply that run whole applies with applytest. Beside the tests inside package
// apply, they would make go test compile applytest again.
package enginetest
