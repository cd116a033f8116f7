package fleet

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/bmatcuk/doublestar/v4"

	"golem/internal/bounded"
	"golem/internal/lists"
	"golem/internal/pattern"
	"golem/internal/phrases"
	"golem/reconcilers/host"
	"golem/scrolls"
)

// ansibleDefaults maps the settings that ansible-config prints to the variables that override them. The settings of a
// plugin have its name before them. They are printed later, and override the general ones.
var ansibleDefaults = map[string]string{
	"DEFAULT_REMOTE_USER": "user", "ssh.remote_user": "user",
	"DEFAULT_REMOTE_PORT": "port", "ssh.port": "port",
	"DEFAULT_PRIVATE_KEY_FILE": "private_key_file",
	"DEFAULT_TRANSPORT":        "connection",
	"ssh.ssh_common_args":      "ssh_common_args",
	"ssh.ssh_extra_args":       "ssh_extra_args",
	"DEFAULT_BECOME":           "become",
	"DEFAULT_BECOME_METHOD":    "become_method",
	"DEFAULT_BECOME_USER":      "become_user", "sudo.become_user": "become_user",
}

// configLine matches a line of ansible-config dump, like "DEFAULT_BECOME(/etc/ansible/ansible.cfg) = True".
var configLine = pattern.Of(`^(\w+)\(.*?\) = (.*)$`)

// readAnsibleConfig returns the connection settings of ansible.cfg and of Ansible's environment variables.
func readAnsibleConfig(ctx context.Context, env []string) (map[string]string, error) {
	dump := func(flags ...string) (host.Output, error) {
		argv := append([]string{"ansible-config", "dump", "--only-changed"}, flags...)
		return runLocal(ctx, host.Command{Argv: argv, Env: env, OwnLocale: true, Timeout: inventoryTimeout})
	}
	out, err := dump("--type=all")
	if errors.As(err, new(*exec.ExitError)) { // Ansible 2.10 lacks the flag, and a broken plugin fails it
		out, err = dump()
	}
	if errors.Is(err, exec.ErrNotFound) && !hasAnsibleConfig() {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("read Ansible's settings: %w", err)
	}
	settings, plugin := map[string]string{}, ""
	for line := range strings.SplitSeq(string(out.Stdout), "\n") {
		match := configLine().FindStringSubmatch(line)
		if heading, isHeading := strings.CutSuffix(line, ":"); match == nil && isHeading {
			plugin = strings.TrimPrefix(heading, "ansible.builtin.") + "."
		}
		if match != nil && ansibleDefaults[plugin+match[1]] != "" {
			settings[ansibleDefaults[plugin+match[1]]] = match[2]
		}
	}
	return settings, nil
}

// hasAnsibleConfig reports whether the project has a file of settings for Ansible.
func hasAnsibleConfig() bool {
	_, err := os.Stat("ansible.cfg")
	return err == nil || os.Getenv("ANSIBLE_CONFIG") != ""
}

// variableFile matches the paths from which Ansible reads variables: a file that has the name of a group or a host, or a YAML
// or JSON file in a directory of that name.
var variableFile = pattern.Of(`(^|/)(group|host)_vars/([^/]+|.+/[^/.]+|.+\.(ya?ml|json))$`)

// listAnsibleFiles returns the files of an inventory: its own, and group_vars and host_vars beside it and in the current
// directory. It refuses a file of variables that is too large.
func listAnsibleFiles(path string) ([]string, error) {
	const variables = "{group,host}_vars/**/[!.]*"
	files := []string{path}
	for _, place := range [][2]string{{path, "**/[!.]*"}, {filepath.Dir(path), variables}, {".", variables}} {
		names, err := doublestar.Glob(os.DirFS(place[0]), place[1], doublestar.WithFilesOnly())
		if err != nil {
			return nil, fmt.Errorf("list the files of inventory %s: %w", path, err)
		}
		for _, name := range names {
			file := filepath.Join(place[0], name)
			if info, err := os.Stat(file); err == nil && info.Size() > scrolls.MaxSourceFile && variableFile().MatchString(name) {
				return nil, phrases.WrapWithHint(fmt.Errorf("read variables %s: %w", file, bounded.TooLargeError(scrolls.MaxSourceFile)),
					"move large data out of the inventory, into a file that a glyph names as its source")
			}
			files = append(files, file)
		}
	}
	return lists.AppendMissing(nil, files), nil
}

// readSpellings gives an inventory the text of its files. It skips a file that it may not read, since ansible-inventory has
// then not used that file either. A file that is too large is a program, or no file of variables.
func readSpellings(inv *scrolls.Inventory, files []string) error {
	for _, file := range files {
		if info, err := os.Stat(file); err != nil || !info.Mode().IsRegular() || info.Size() > scrolls.MaxSourceFile {
			continue
		}
		text, err := os.ReadFile(file)
		if err != nil && !errors.Is(err, fs.ErrPermission) {
			return fmt.Errorf("read inventory %s: %w", inv.Path, err)
		}
		inv.ReadSpellings(file, text)
	}
	return nil
}
