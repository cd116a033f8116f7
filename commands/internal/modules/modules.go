// Package modules has the modules that come with golem, for golem add.
//
// Each folder here is one module, in plain HCL. Its README.md begins with one sentence on what the module does. The first
// hcl block in it is a scroll block that uses the module: it is valid as it stands, grants no login and contacts no server.
//
// A copy records its origin (origin.go), so that an update (update.go) can tell the user's edits from golem's changes.
package modules

import (
	"embed"
	"fmt"
	"strings"
)

//go:embed */*
var folders embed.FS

// Readme is the file in which a module describes itself.
const Readme = "README.md"

// A Module is one of the modules that come with golem.
type Module struct {
	Name string `json:"name"`
	// Summary is one sentence on what the module does.
	Summary string `json:"summary"`
	// Block is a scroll block that uses the module.
	Block string `json:"block"`

	// Readme is the text of its file of that name.
	Readme string `json:"-"`

	files texts
}

// All returns the modules, in the order of their names.
func All() ([]Module, error) {
	entries, err := folders.ReadDir(".")
	if err != nil {
		return nil, fmt.Errorf("list modules: %w", err)
	}
	all := make([]Module, len(entries))
	for i, e := range entries {
		if all[i], err = read(e.Name()); err != nil {
			return nil, fmt.Errorf("read module %s: %w", e.Name(), err)
		}
	}
	return all, nil
}

func read(name string) (Module, error) {
	files, err := readTexts(folders, name)
	if err != nil {
		return Module{}, err
	}
	readme := files[Readme]
	return Module{
		Name: name, Readme: readme, files: files,
		Summary: strings.Join(strings.Fields(between(readme, "\n\n", "\n\n")), " "),
		Block:   between(readme, "```hcl\n", "```\n"),
	}, nil
}

// between returns the text after the first start, up to the next end.
func between(text, start, end string) string {
	_, text, _ = strings.Cut(text, start)
	text, _, _ = strings.Cut(text, end)
	return text
}
