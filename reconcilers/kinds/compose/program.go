package compose

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"

	"golem/internal/pattern"
	"golem/internal/phrases"
	"golem/reconcilers/host"
	"golem/reconcilers/kit/programs"
)

var errNoCompose = phrases.WithHint("docker compose is not installed", `declare apt "docker-compose" above it (on Ubuntu: "docker-compose-v2"), or run: golem add compose`)

// errOldCompose refuses a compose like Debian 11's 1.25. That version keeps the quotes around the values in .env, and cannot
// start the configuration that an undo has saved.
var errOldCompose = phrases.WithHint("the installed docker-compose is older than 1.29", "install compose 2, like docker-compose-plugin from Docker's archive")

var oldVersion = pattern.Of(`^1\.(1?\d|2[0-8])\.`)

// pluginDirs are the directories in which packages and docker's manual put the plugin `docker compose`.
var pluginDirs = []string{"/root/.docker", "/usr/local/lib/docker", "/usr/local/libexec/docker", "/usr/lib/docker", "/usr/libexec/docker"}

// program returns the command that runs compose. It prefers docker's plugin, which is never version 1.
func (c client) program() []string {
	for _, dir := range pluginDirs {
		if n, err := c.w.Lstat(dir + "/cli-plugins/docker-compose"); err == nil && n.Type != host.Absent {
			return []string{"docker", "compose"}
		}
	}
	return []string{"docker-compose"}
}

// missingPrograms returns the programs that the host lacks, given the first error of planning a project.
func (c client) missingPrograms(cause error) (all []*programs.MissingError) {
	lacksDocker := errors.Is(cause, errNoDocker)
	if lacksDocker {
		all = append(all, programs.Missing("docker", cause))
	}
	lacksBoth := lacksDocker && c.program()[0] != "docker" && programs.Lacks(c.w, "docker-compose")
	if lacksBoth || errors.Is(cause, errNoCompose) {
		all = append(all, programs.Missing("docker-compose", errNoCompose))
	}
	return all
}

// versions returns a cache that maps a program's name to true if it is compose v1, which takes half a second to answer.
func (c client) versions() map[string]bool {
	return host.Remember(&c.w.Host.Cache, "compose versions", func() map[string]bool { return map[string]bool{"docker": false} })
}

func (c client) isVersion1(ctx context.Context) (bool, error) {
	name := c.program()[0]
	if _, isKnown := c.versions()[name]; !isKnown {
		version, err := c.askVersion(ctx)
		if err != nil {
			return false, err
		}
		c.versions()[name] = strings.HasPrefix(version, "1.")
	}
	return c.versions()[name], nil
}

func (c client) askVersion(ctx context.Context) (string, error) {
	out, err := c.w.Host.Query(ctx, host.QueryTimeout, append(c.program(), "version", "--short")...)
	if err != nil {
		return "", fmt.Errorf("ask for compose's version: %w", err)
	}
	return string(out.Stdout), nil
}

// argv returns compose's command line, up to the subcommand.
func (c client) argv(in invocation) []string {
	argv := append(c.program(), "--project-name", c.name, "--project-directory", in.Dir)
	for _, file := range in.ComposeFiles {
		argv = append(argv, "--file", file)
	}
	for _, file := range in.EnvFiles {
		argv = append(argv, "--env-file", file)
	}
	return argv
}

var inheritedVariable = pattern.Of(`^(PATH|HOME|PWD|TMPDIR|SSH_AUTH_SOCK|XDG_RUNTIME_DIR|DOCKER_(HOST|CONFIG|CONTEXT|CERT_PATH|TLS_VERIFY))$`)

// command returns a call of compose. Compose prefers its environment to .env, so it gets only the variables that it needs:
// a project must not depend on the shell from which golem runs.
func (c client) command(in invocation, args ...string) host.Command {
	call := host.Command{Argv: append(c.argv(in), args...), Dir: in.Dir, Timeout: c.w.Timeout}
	call.Env = []string{"LC_ALL=C.UTF-8", "COMPOSE_IGNORE_ORPHANS=true", "COMPOSE_REMOVE_ORPHANS=false"}
	for _, line := range os.Environ() {
		if name, _, _ := strings.Cut(line, "="); !inheritedVariable().MatchString(name) {
			call.Unset = append(call.Unset, name)
		}
	}
	return call
}

// commandOn returns a call of compose that reads the project from a text, in place of its files.
func (c client) commandOn(config []byte, dir string, args ...string) host.Command {
	call := c.command(invocation{Dir: dir, ComposeFiles: []string{"/dev/stdin"}}, args...)
	call.Dir, call.Stdin, call.StdinIsFile = "/", config, true // version 1 reads its input twice
	return call
}

// compose runs a subcommand that changes the host.
func (o *operator) compose(ctx context.Context, args ...string) error {
	call := o.command(o.To.invocation, args...)
	if o.savedConfig != nil {
		call = o.commandOn(o.savedConfig, o.To.Dir, args...)
	}
	call.Changes, call.ClipOutput = true, true
	out, err := o.w.Host.Do(ctx, call)
	if failed, ok := errors.AsType[*host.CommandError](err); ok {
		failed.Message = string(out.Stdout) + failed.Message // a build logs to standard output
	}
	return err
}

var unsetWarning = pattern.Of(`The \\?"?(\w+)\\?"? variable is not set`)

// A refusedError means that compose does not accept the project's files.
type refusedError struct{ message string }

func (e *refusedError) Error() string { return "compose refuses the project: " + e.message }

// config runs `compose config` and parses its output. root is the directory of a temporary copy of the files, or "" to
// read them in place.
func (c client) config(ctx context.Context, in invocation, root string, profiles []string) (*model, error) {
	staged := invocation{Dir: root + in.Dir, EnvFiles: in.EnvFiles}
	for _, file := range in.ComposeFiles {
		staged.ComposeFiles = append(staged.ComposeFiles, root+file)
	}
	// Compose 1.25 fails on the flag --ansi. So golem runs the slow `compose version` only after this command has failed.
	out, err := c.w.Host.Do(ctx, c.command(staged, append(profileFlags(profiles), "--ansi=never", "config")...))
	failed, ran := errors.AsType[*host.CommandError](err)
	switch {
	case errors.Is(err, exec.ErrNotFound):
		return nil, errNoCompose
	case ran && failed.Code > 0:
		if version, err := c.askVersion(ctx); err == nil && oldVersion().MatchString(version) {
			return nil, errOldCompose
		}
		return nil, &refusedError{withoutWarnings(strings.ReplaceAll(failed.Message, root, ""))}
	case err != nil:
		return nil, err
	}
	m, err := parseModel(c.name, bytes.ReplaceAll(out.Stdout, []byte(root), nil), profiles)
	if err != nil {
		return nil, err
	}
	c.versions()[c.program()[0]] = m.isVersion1()
	for _, match := range unsetWarning().FindAllSubmatch(out.Stderr, -1) {
		m.unset = append(m.unset, string(match[1]))
	}
	m.unset = slices.Compact(slices.Sorted(slices.Values(m.unset)))
	return m, nil
}

// reword has the present compose print a configuration that golem has saved. It returns nil if compose refuses that text.
func (c client) reword(ctx context.Context, saved []byte) (*model, error) {
	out, err := c.w.Host.Do(ctx, c.commandOn(saved, "/", "--profile=*", "config"))
	if failed, ok := errors.AsType[*host.CommandError](err); ok && failed.Code > 0 {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	return parseModel(c.name, out.Stdout, allProfiles)
}

func profileFlags(profiles []string) (flags []string) {
	for _, name := range profiles {
		flags = append(flags, "--profile="+name)
	}
	return flags
}

// withoutWarnings joins the lines of compose's error output that explain its failure.
func withoutWarnings(message string) string {
	lines := slices.DeleteFunc(host.LastLines(message), func(line string) bool {
		return strings.Contains(line, "level=warning") || unsetWarning().MatchString(line)
	})
	return strings.Join(strings.Fields(strings.Join(lines, " ")), " ")
}

// matching lists the services that golem did not start, but whose containers' config hash matches their definition in m.
// inPlace names the compose files of m on the host; it is nil if they are not there.
func (c client) matching(ctx context.Context, m *model, inPlace *invocation, running project) (matched []string, _ error) {
	open := slices.DeleteFunc(running.unknownServices(), func(name string) bool { return m.Services[name] == nil })
	for _, form := range m.hashedForms(running) {
		if len(matched) == len(open) {
			break
		}
		hashes, err := c.hashes(ctx, form, inPlace, open)
		if err != nil {
			return nil, err
		}
		for _, name := range open {
			if running.Services[name].hasHash(hashes[name]) && !slices.Contains(matched, name) {
				matched = append(matched, name)
			}
		}
	}
	return matched, nil
}

// hashes returns the config hash label that compose would give each named service. Compose v2 gets the resolved
// configuration on standard input, because it would otherwise ignore env_file. The hash of compose v1 depends on how the
// files are written, so v1 reads the host's files if possible.
func (c client) hashes(ctx context.Context, m *model, inPlace *invocation, names []string) (map[string]string, error) {
	args := []string{"--profile=*", "config", "--hash=*"}
	if m.isVersion1() { // it cannot hash a service whose image is missing
		args = []string{"config", "--hash=" + strings.Join(names, ",")}
	}
	resolved, err := m.resolved()
	if err != nil {
		return nil, err
	}
	call := c.commandOn(resolved.text, "/", args...)
	if m.isVersion1() && inPlace != nil {
		call = c.command(*inPlace, args...)
	}
	out, err := c.w.Host.Do(ctx, call)
	if failed, ok := errors.AsType[*host.CommandError](err); ok && failed.Code > 0 {
		return nil, nil // no container can be shown to match, so the plan recreates them
	}
	hashes := map[string]string{}
	for line := range strings.Lines(string(out.Stdout)) {
		name, hash, _ := strings.Cut(strings.TrimSpace(line), " ")
		hashes[name] = hash
	}
	return hashes, err
}
