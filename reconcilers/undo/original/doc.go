// Package original determines the content to restore at a path whose package was upgraded or removed after golem
// recorded the original. The goal is the content that the path would have if golem had never run (docs/design/packages.md).
//
// Find returns a Note, which identifies the package that ships a path; the caller stores it with the original. Today
// compares it with the packages' database and the host, and returns an Answer (today.go, gone.go) that includes the plan's
// messages (text.go). Older records lack this information, so their answers are less precise.
//
// The package only reads, and only through the World and its Host. A catalog (catalog.go) answers which package ships
// a path, from dpkg's or rpm's database. The tests are packaged_test.go and law_twin_test.go in kinds/file/enginetest.
package original
