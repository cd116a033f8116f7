// Package modules embeds the modules that golem add installs.
//
// Each folder here is one module, in plain HCL. Its page, docs/modules/NAME.md, becomes the README.md of a copy.
// The page begins with a one-sentence summary. Its first hcl block is a usage example, which must be valid without
// edits, grant no login and contact no server.
//
// A copy records its origin (origin.go), so that an update (update.go) can distinguish the user's edits from golem's
// changes.
package modules

import (
	"embed"
	"fmt"
	"path"
	"slices"
	"strings"

	"golem/docs"
	"golem/internal/pattern"
)

//go:embed admins app auto-updates certificate compose firewall mariadb open-port postgresql pull python-app restic site sshd
var embeddedModules embed.FS

// linkedFiles lists the targets of each module's symlinks into other modules, because go:embed skips symlinks.
var linkedFiles = map[string][]string{
	"app": {
		"python-app/common.hcl", "python-app/paths.sh", "python-app/probe.sh", "python-app/release.sh",
		"python-app/settings.sh.tftpl", "python-app/start.sh",
	},
	"open-port": {"firewall/ports.hcl"},
}

// searchTermsByModule maps a module's name to the space-separated terms that users may type instead.
func searchTermsByModule() map[string]string {
	return map[string]string{
		"app": "php php-fpm wordpress laravel symfony node nodejs npm express next nextjs javascript typescript deno bun " +
			"ruby rails puma go golang rust java dotnet elixir binary static hugo",
		"mariadb":    "mysql",
		"python-app": "python django flask fastapi gunicorn",
		"restic":     "backup backups borg",
		"site":       "nginx",
	}
}

// ForKeyword returns the name of the module for a language or program, like "php" or "node-app"; "" if there is none.
func ForKeyword(word string) string {
	word = strings.TrimSuffix(strings.TrimSuffix(strings.ToLower(word), "-app"), ".js")
	for name, words := range searchTermsByModule() {
		if slices.Contains(strings.Fields(words), word) {
			return name
		}
	}
	return ""
}

// Readme is the file in which a copy has the module's page.
const Readme = "README.md"

// siblingLink matches the start of a link from one module's page to another's. Its group is that module's name.
var siblingLink = pattern.Of(`\]\(([\w-]+)\.md`)

// A Module is one of the modules that come with golem.
type Module struct {
	Name string `json:"name"`
	// Summary describes the module in one sentence.
	Summary string `json:"summary"`
	// ExampleBlock is a scroll block that uses the module.
	ExampleBlock string `json:"block"`

	// Readme is the content of README.md.
	Readme string `json:"-"`

	files fileContents
}

// All returns the modules, in the order of their names.
func All() ([]Module, error) {
	entries, err := embeddedModules.ReadDir(".")
	if err != nil {
		return nil, fmt.Errorf("list modules: %w", err)
	}
	all := make([]Module, len(entries))
	for i, e := range entries {
		if all[i], err = readModule(e.Name()); err != nil {
			return nil, fmt.Errorf("read module %s: %w", e.Name(), err)
		}
	}
	return all, nil
}

func readModule(name string) (Module, error) {
	files, err := readTree(embeddedModules, name)
	if err != nil {
		return Module{}, err
	}
	for _, target := range linkedFiles[name] {
		data, err := embeddedModules.ReadFile(target)
		if err != nil {
			return Module{}, err
		}
		files[path.Base(target)] = string(data)
	}
	page, err := docs.Files.ReadFile("modules/" + name + ".md")
	if err != nil {
		return Module{}, err
	}
	readme := siblingLink().ReplaceAllString(string(page), "](../${1}/"+Readme)
	files[Readme] = readme
	return Module{
		Name: name, Readme: readme, files: files,
		Summary:      strings.Join(strings.Fields(textBetween(readme, "\n\n", "\n\n")), " "),
		ExampleBlock: textBetween(readme, "```hcl\n", "```\n"),
	}, nil
}

// textBetween returns the text between the first start marker and the following end marker.
func textBetween(text, start, end string) string {
	_, text, _ = strings.Cut(text, start)
	text, _, _ = strings.Cut(text, end)
	return text
}
