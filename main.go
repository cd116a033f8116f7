// Command golem brings one Linux host to what an HCL scroll says, shows first what it
// will do, and can take back exactly what it did.
package main

import (
	_ "embed"
	"os"

	"golem/commands"
	"golem/docs"
)

// version is set when golem is built.
var version = "dev"

//go:embed CHANGELOG.md
var changelog string

func main() {
	docs.Changelog = changelog
	os.Exit(commands.Main(version, os.Args, os.Stdin, os.Stdout, os.Stderr))
}
