package git

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
)

// A runner runs git in one directory, as the user that the checkout belongs to.
type runner struct {
	w   *port.World
	dir string
	// gitDir has the checkout's HEAD and index, and commonDir its refs, objects and configuration. They differ only in a
	// linked work tree.
	gitDir, commonDir string
	as                *host.Credentials
	env               []string
	settings          []string // "name=value", without single quotes
	stdin             []byte
	// hasTwoOwners is set if git's user does not own both the directory and the repository.
	hasTwoOwners bool
}

// errNoGit reports that git is not installed.
var errNoGit = errors.New("there is no git on this host. Declare the package before it: apt \"git\" {}")

// repositoryVariables would point git at another repository, and are set if a git hook starts golem. The list is the
// output of `git rev-parse --local-env-vars`, plus two variables that git sets while it receives a push.
var repositoryVariables = []string{
	"GIT_ALTERNATE_OBJECT_DIRECTORIES", "GIT_CONFIG", "GIT_CONFIG_PARAMETERS", "GIT_CONFIG_COUNT", "GIT_OBJECT_DIRECTORY", "GIT_DIR",
	"GIT_WORK_TREE", "GIT_IMPLICIT_WORK_TREE", "GIT_GRAFT_FILE", "GIT_INDEX_FILE", "GIT_NO_REPLACE_OBJECTS", "GIT_REPLACE_REF_BASE",
	"GIT_PREFIX", "GIT_INTERNAL_SUPER_PREFIX", "GIT_SHALLOW_FILE", "GIT_COMMON_DIR", "GIT_NAMESPACE", "GIT_QUARANTINE_PATH",
}

// baseSettings keep "git gc" from running on in the background, and from dropping commits that only a reflog has.
var baseSettings = []string{
	"advice.detachedHead=false", "submodule.recurse=false", "log.showSignature=false",
	"gc.autoDetach=false", "maintenance.autoDetach=false", "gc.reflogExpire=never", "gc.reflogExpireUnreachable=never",
	"core.fsmonitor=", // git before 2.36 takes "false" for the name of a program
}

// at returns a runner for the same user in another directory.
func (r runner) at(dir string) runner {
	r.dir, r.gitDir, r.commonDir, r.hasTwoOwners = dir, dir+"/.git", dir+"/.git", false
	return r
}

// open returns a copy of r with gitDir and commonDir resolved.
func (r runner) open() (_ runner, err error) {
	if r.gitDir, err = r.follow(r.dir+"/.git", r.dir+"/.git"); err == nil {
		r.commonDir, err = r.follow(r.gitDir+"/commondir", r.gitDir)
	}
	return r, err
}

// follow returns the directory to which a symlink, or a file like "gitdir: PATH", points. If the given path is neither,
// it returns fallback.
func (r runner) follow(pointer, fallback string) (string, error) {
	n, err := r.observe(pointer)
	if err != nil || (n.Type != host.File && n.Type != host.Link) {
		return fallback, err
	}
	dir := strings.TrimSpace(strings.TrimPrefix(string(n.Data), "gitdir:")) + string(n.Target)
	if !path.IsAbs(dir) {
		dir = path.Join(path.Dir(pointer), dir)
	}
	at, err := r.w.Resolve(path.Clean(dir), true)
	if err == nil {
		n, err = r.w.Lstat(at.Real)
	}
	if err != nil {
		return "", err
	}
	if n.Type != host.Dir || n.UID != r.user().UID { // golem may write there as root, so the owner must not redirect it to another user's directory
		return "", fmt.Errorf("%s names no directory of the checkout's owner", host.Quoted(pointer))
	}
	return at.Real, nil
}

// user returns the user that git runs as.
func (r runner) user() host.Credentials {
	if r.as != nil {
		return *r.as
	}
	return host.Credentials{UID: r.w.Host.UID, GID: r.w.Host.GID}
}

// with returns a copy of r with additional git config settings.
func (r runner) with(settings ...string) runner {
	r.settings = slices.Concat(r.settings, settings)
	return r
}

// reading returns a copy of r that passes input to git's standard input.
func (r runner) reading(input string) runner {
	r.stdin = []byte(input)
	return r
}

// online returns a runner that can authenticate to source without prompting. It keeps an ssh command that the user configured.
func (r runner) online(ctx context.Context, source string) (runner, error) {
	ssh, err := r.lookUp(ctx, "config", "--get", "core.sshCommand")
	r.env = slices.Concat(r.env, []string{"SSH_ASKPASS=false", "SSH_ASKPASS_REQUIRE=force"})
	switch {
	case r.as == nil && os.Getenv("GIT_SSH_COMMAND")+os.Getenv("GIT_SSH") != "":
	case ssh != "":
		r.env = append(r.env, "GIT_SSH_COMMAND="+ssh)
	case slices.ContainsFunc(r.env, func(v string) bool { return strings.HasPrefix(v, "GIT_SSH_COMMAND=") }): // a submodule inherits its parent's ssh command
	default:
		r.env = append(r.env, "GIT_SSH_COMMAND=ssh -o BatchMode=yes")
	}
	return r.withLogin(source), err
}

// ask runs a read-only git command, and returns its output.
func (r runner) ask(ctx context.Context, args ...string) (string, error) {
	return r.run(ctx, false, args...)
}

// lookUp is like ask, but returns "" if git exits with status 1, which means "not found".
func (r runner) lookUp(ctx context.Context, args ...string) (string, error) {
	out, err := r.ask(ctx, args...)
	if exitCode(err) == 1 {
		return "", nil
	}
	return out, err
}

// list is like ask, but splits the output at NUL bytes.
func (r runner) list(ctx context.Context, args ...string) ([]string, error) {
	out, err := r.ask(ctx, args...)
	return strings.FieldsFunc(out, func(c rune) bool { return c == 0 }), err
}

// commit resolves a ref or ID to a full commit ID, or returns "" if the checkout does not have it.
func (r runner) commit(ctx context.Context, name string) (string, error) {
	return r.lookUp(ctx, "rev-parse", "--quiet", "--verify", name+"^{commit}")
}

// do runs a git command that changes the checkout.
func (r runner) do(ctx context.Context, args ...string) error {
	defer r.w.Forget()
	_, err := r.run(ctx, true, args...)
	return err
}

func (r runner) run(ctx context.Context, changes bool, args ...string) (string, error) {
	env := []string{
		"GIT_TERMINAL_PROMPT=0",
		"GIT_OPTIONAL_LOCKS=0",                       // or `git status` rewrites the index
		"GIT_CEILING_DIRECTORIES=" + path.Dir(r.dir), // or git skips a damaged .git and uses a repository above it
		"GIT_CONFIG_PARAMETERS='" + strings.Join(slices.Concat(baseSettings, r.settings), "' '") + "'",
	}
	if r.hasTwoOwners { // git refuses such a repository only when it has to search for it
		env = append(env, "GIT_DIR="+r.gitDir, "GIT_WORK_TREE="+r.dir)
	}
	out, err := r.w.Host.Do(ctx, host.Command{
		Argv: append([]string{"git"}, args...), Env: append(env, r.env...), Unset: repositoryVariables, Stdin: r.stdin,
		Dir: r.dir, As: r.as, Changes: changes, DefaultUmask: changes, Timeout: r.w.Timeout,
	})
	if errors.Is(err, exec.ErrNotFound) {
		err = errNoGit
	}
	return strings.TrimRight(string(out.Stdout), "\n"), err
}

// exitCode returns the exit code of a failed git command. It returns 0 for nil and for other errors.
func exitCode(err error) int {
	if failed, ok := errors.AsType[*host.CommandError](err); ok {
		return failed.Code
	}
	return 0
}
