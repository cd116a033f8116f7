package compose

import (
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"golem/internal/pattern"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
)

// These lines enclose golem's part of a .env that has other lines, too.
const (
	envBegin = "# BEGIN golem\n"
	envEnd   = "# END golem\n"
)

func withAddedLines(env, added string) string {
	if env == "" {
		return added
	}
	return strings.TrimSuffix(env, "\n") + "\n" + envBegin + added + envEnd
}

// followHostsEnv preserves manual edits of a .env that existed before golem added its block of lines. It copies the text
// outside that block into the saved version that an undo restores.
func (fp *filePlanner) followHostsEnv(declared map[string]host.Node) error {
	p := path.Join(fp.dir, envName)
	at := slices.IndexFunc(fp.left.Files, func(f managedFile) bool { return string(f.Path) == p && f.Original.Type == host.File })
	if _, isInSource := declared[p]; isInSource || at < 0 {
		return nil
	}
	f := &fp.left.Files[at]
	now, err := fp.look(p)
	above, rest, hasBegin := strings.Cut(string(now.Data), envBegin)
	_, below, hasEnd := strings.Cut(rest, envEnd)
	if hasBegin && hasEnd && !now.SameContent(f.Written) {
		f.Original, f.Written = host.Stored(host.WithContent(f.Original, []byte(above+below))), f.Written.With(now)
	}
	return err
}

// envLines formats variables as lines of .env. A value with ' or \ gets double quotes, and any other value single quotes.
// Only with this quoting do all versions of compose read ', \ and $ in the same way.
func envLines(env map[string]any) string {
	var b strings.Builder
	for _, name := range slices.Sorted(maps.Keys(env)) {
		if value := port.Str(env, name); strings.ContainsAny(value, `'\`) {
			fmt.Fprintf(&b, "%s=\"%s\"\n", name, strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace(value))
		} else {
			fmt.Fprintf(&b, "%s='%s'\n", name, value)
		}
	}
	return b.String()
}

var envSetting = pattern.Of(`(?m)^\x{FEFF}?\s*(?:export\s+)?(\w+)[ \t]*=[ \t]*(?:'([^']*)'|"((?:[^"\\]|\\.)*)"|(\S*(?: [^\s#]\S*)*))`)

// envValue returns the last value of a variable in the text of a .env, without expanding it.
func envValue(env, name string) (value string) {
	for _, match := range envSetting().FindAllStringSubmatch(env, -1) {
		if match[1] == name {
			value = match[2] + match[3] + match[4]
		}
	}
	return value
}

func envList(env, name string, separator rune) []string {
	return strings.FieldsFunc(envValue(env, name), func(r rune) bool { return r == separator })
}

// hostsPartOf returns the text of a .env without golem's lines. A file without golem's block is all golem's if it has only
// the variables of `env`, and compose's own.
func hostsPartOf(text string, env map[string]any) string {
	above, rest, hasBegin := strings.Cut(text, envBegin)
	if _, below, hasEnd := strings.Cut(rest, envEnd); hasBegin && hasEnd {
		return above + below
	}
	isHosts := slices.ContainsFunc(envSetting().FindAllStringSubmatch(text, -1), func(match []string) bool {
		return env[match[1]] == nil && !strings.HasPrefix(match[1], "COMPOSE_")
	})
	if len(env) > 0 && !isHosts {
		return ""
	}
	return text
}
