package port

import (
	"maps"
	"slices"
	"strings"

	"github.com/zclconf/go-cty/cty"

	"golem/scrolls"
)

// EnvAttr is the argument `env` of a check or a data block that runs a program.
var EnvAttr = scrolls.Attr{
	Name: "env", Type: cty.Map(cty.String),
	Doc: "Environment variables, in addition to golem's own. They may be sensitive: other users cannot see them, unlike an argument.",
}

// CheckEnv validates the argument `env`.
func CheckEnv(a scrolls.Attrs) (problems Problems) {
	env := Object(a, "env")
	for _, name := range slices.Sorted(maps.Keys(env)) {
		if !EnvName().MatchString(name) {
			problems.Addf("env", "Not a variable's name", "%q cannot be the name of an environment variable.", name)
		}
		if strings.ContainsRune(Str(env, name), 0) {
			problems.Add("env", "Variable holds a NUL byte", "No environment variable can hold one.")
		}
	}
	return problems
}

// Environ returns the argument `env` as sorted lines of NAME=value.
func Environ(a scrolls.Attrs) (lines []string) {
	env := Object(a, "env")
	for _, name := range slices.Sorted(maps.Keys(env)) {
		lines = append(lines, name+"="+Str(env, name))
	}
	return lines
}
