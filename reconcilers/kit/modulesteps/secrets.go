package modulesteps

import (
	"strings"

	"golem/internal/pattern"
	"golem/scrolls"
)

// settingsFile matches the file in which the modules app and python-app hand their inputs to the script "release".
var settingsFile = pattern.Of(`^/opt/(python-)?app/[^/]+/settings$`)

// stepFunction matches the shell function in that file which runs the commands of one input, like build.
var stepFunction = pattern.Of(`(?ms)^run_(\w+)\(\) \{\n(.*?)^  return 0\n\}$`)

// StepsWithSecret returns the inputs of an application's module, like "migrate", whose command lines in g have a secret.
func StepsWithSecret(g *scrolls.Glyph) (inputs []string) {
	path, _ := g.Attrs["path"].(string)
	if g.Kind != "file" || !g.IsSensitive("content") || !settingsFile().MatchString(path) {
		return nil
	}
	content, _ := g.Attrs["content"].(string)
	for _, found := range stepFunction().FindAllStringSubmatch(content, -1) {
		if unquoted := strings.ReplaceAll(found[2], `'\''`, "'"); g.HasSecret(unquoted) {
			inputs = append(inputs, found[1])
		}
	}
	return inputs
}
