// Package docs holds the pages and scripts that golem prints.
package docs

import "embed"

//go:embed language.md adopt.md ansible.md checks.md fleet.md modules.md patching.md rebooting.md running.md secrets.md status.md troubleshooting.md undo.md
//go:embed backup.md base-system.md failed-rollouts.md restore.md teams.md templates.md terraform.md tutorial.md upgrading.md
//go:embed reference/*.md kinds/*.md completion/golem.bash completion/golem.zsh completion/golem.fish
//go:embed modules/*.md network.md software.md
var Files embed.FS

// Changelog is the text of CHANGELOG.md. Package main sets it, because a package can embed no file above its own directory.
var Changelog string
