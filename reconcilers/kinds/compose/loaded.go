package compose

import (
	"cmp"
	"os"
	"path"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls"
)

// loadedFiles are the real paths of the files that compose loads for a project. They need not exist. golem finds them
// itself, because `compose config` does not name them.
type loadedFiles struct {
	compose []string // the compose files, and those that they include or extend
	env     []string // .env, and each env_file
	secrets []string
}

func (f loadedFiles) all() []string { return slices.Concat(f.compose, f.env, f.secrets) }

// findLoadedFiles lists the files that compose will load after the changes planned so far. env is the text of .env.
func (v *view) findLoadedFiles(in invocation, env string) (loadedFiles, error) {
	found := loadedFiles{compose: v.realPaths(in.ComposeFiles), env: append(v.realPaths(in.EnvFiles), path.Join(v.dir, envName))}
	for i := 0; i < len(found.compose); i++ {
		file := found.compose[i]
		text, err := v.futureText(file)
		if err != nil {
			return found, err
		}
		var document definition
		if yaml.Unmarshal(text, &document) != nil {
			continue // compose reports the fault
		}
		// A name is relative to the project's directory, or to the file if another file includes or extends it.
		add := func(list *[]string, value any) {
			for _, name := range fileNames(value) {
				name = expandVariables(name, env)
				for _, p := range v.realPaths([]string{absolute(v.dir, name), absolute(path.Dir(file), name)}) {
					if !slices.Contains(*list, p) {
						*list = append(*list, p)
					}
				}
			}
		}
		for _, value := range port.Object(document, "services") {
			service, _ := value.(definition)
			add(&found.env, service["env_file"])
			add(&found.compose, port.Object(service, "extends")["file"])
		}
		for _, value := range port.Object(document, "secrets") {
			secret, _ := value.(definition)
			add(&found.secrets, secret["file"])
		}
		for _, value := range listOf(document, "include") {
			options, _ := value.(definition)
			add(&found.compose, value)
			add(&found.env, options["env_file"])
		}
	}
	return found, nil
}

// fileNames returns the names in a compose file's value: a name, an object with a path, or a list of those.
func fileNames(value any) (names []string) {
	switch v := value.(type) {
	case string:
		return []string{v}
	case definition:
		return fileNames(v["path"])
	case []any:
		for _, element := range v {
			names = append(names, fileNames(element)...)
		}
	}
	return names
}

// expandVariables replaces $NAME, ${NAME}, ${NAME:-default} and ${NAME:?error} with the values in the text of a .env.
func expandVariables(text, env string) string {
	return os.Expand(text, func(expression string) string {
		at := strings.IndexAny(expression, ":-?")
		if at < 0 {
			return envValue(env, expression)
		}
		fallback, hasFallback := strings.CutPrefix(strings.TrimPrefix(expression[at:], ":"), "-")
		if !hasFallback {
			fallback = ""
		}
		return cmp.Or(envValue(env, expression[:at]), fallback)
	})
}

// hideSecretFiles keeps the values in a project's .env, env_file and secrets out of diffs and messages.
func (t *turn) hideSecretFiles(files loadedFiles) error {
	for _, p := range slices.Concat(files.env, files.secrets) {
		text, err := t.futureText(p)
		if err != nil {
			return err
		}
		if slices.Contains(files.secrets, p) {
			t.w.Host.Secrets.AddText(string(text))
		} else {
			t.w.Host.Secrets.AddCredentials(string(text))
		}
		t.SecretFiles = append(t.SecretFiles, p)
		if n, err := t.futureNode(p); err == nil && n.Type == host.Link {
			t.SecretFiles = append(t.SecretFiles, realPath(t.w, absolute(path.Dir(p), string(n.Target))))
		}
	}
	return nil
}

// presentFiles lists the files that compose loads before this change.
func (v *view) presentFiles(in invocation) (loadedFiles, error) {
	env, err := v.futureText(path.Join(v.dir, envName))
	if err != nil {
		return loadedFiles{}, err
	}
	return v.findLoadedFiles(in, string(env))
}

// keepClosed returns the wanted version of a file with secrets, without the rights of group and others that the present
// version lacks. The modes in `source` rarely say what their author wants: git checks files out as 0644.
func (fp *filePlanner) keepClosed(p string, old *managedFile, now, want host.Node) host.Node {
	const groupAndOthers = 0o077
	if now.Type == host.Absent && old != nil {
		now = old.Written
	}
	gained := want.Mode &^ now.Mode & groupAndOthers
	replacesFile := now.Type == host.File && want.Type == host.File && want.Mode != host.Any
	if !replacesFile || gained == 0 {
		return want
	}
	if slices.Contains(*fp.secretFiles, p) || len(scrolls.PrivateKeyLines(string(now.Data))) > 0 {
		want.Mode &^= gained
	}
	return want
}
