package fleet

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"golem/reconcilers/host"
	"golem/state"
)

// A Clone is git's answer about a scroll's directory, on the machine that has the scroll.
type Clone struct {
	state.Checkout
	Shallow bool `json:",omitempty"`
	// Has and Lacks are the commit that Compare found, or did not find, among the ancestors.
	Has   string `json:",omitempty"`
	Lacks string `json:",omitempty"`
	// Unknown says why git gave no commit, or could not compare it.
	Unknown string `json:",omitempty"`
}

// gitTime limits git, whose answer a run can do without.
const gitTime = 10 * time.Second

// git asks the repository of a directory. It writes nothing, fetches nothing, and ignores the repository of a hook that runs golem.
func git(ctx context.Context, dir string, args ...string) (string, error) {
	out, err := runHere(ctx, host.Command{
		Argv:  append([]string{"git", "--no-optional-locks", "-c", "core.fsmonitor=", "-c", "protocol.allow=never", "-C", dir}, args...),
		Unset: []string{"GIT_DIR", "GIT_WORK_TREE", "GIT_INDEX_FILE"}, Timeout: gitTime,
	})
	return strings.TrimSuffix(string(out.Stdout), "\n"), err
}

// gitFailure returns the first line of git's complaint.
func gitFailure(err error) string {
	text := err.Error()
	if failed, ok := errors.AsType[*host.CommandError](err); ok {
		text = cmp.Or(failed.Message, text)
	}
	line, _, _ := strings.Cut(text, "\n")
	return "git says: " + strings.TrimPrefix(line, "fatal: ")
}

// isInRepository reports whether a directory has a .git at or above it.
func isInRepository(dir string) bool {
	dir, err := filepath.EvalSymlinks(dir)
	for last := ""; err == nil && dir != last; last, dir = dir, filepath.Dir(dir) {
		if _, err := os.Lstat(filepath.Join(dir, ".git")); err == nil {
			return true
		}
	}
	return false
}

// ReadClone asks git about a scroll's directory.
func ReadClone(ctx context.Context, dir string) Clone {
	if !isInRepository(dir) {
		return Clone{Unknown: "the scroll is in no git repository"}
	}
	if _, err := exec.LookPath("git"); err != nil {
		return Clone{Unknown: "git is not installed"}
	}
	status, err := git(ctx, dir, "status", "--porcelain=v2", "--branch", "--no-ahead-behind")
	if err != nil {
		return Clone{Unknown: gitFailure(err)}
	}
	commit, dirty := "", ""
	for line := range strings.Lines(status) {
		if id, ok := strings.CutPrefix(line, "# branch.oid "); ok {
			commit = strings.TrimSpace(id)
		} else if !strings.HasPrefix(line, "#") {
			dirty = "-dirty"
		}
	}
	if !isCommit(commit) {
		return Clone{Unknown: "the repository has no commit yet"}
	}
	place, err := git(ctx, dir, "rev-parse", "--is-shallow-repository", "--show-prefix")
	if err != nil {
		return Clone{Unknown: gitFailure(err)}
	}
	shallow, path, _ := strings.Cut(place, "\n")
	c := Clone{Checkout: state.Checkout{Commit: commit + dirty, Path: filepath.Clean(path)}, Shallow: shallow == "true"}
	if root, err := git(ctx, dir, "rev-list", "--max-parents=0", "--first-parent", commit, "--"); err == nil && !c.Shallow {
		c.Root = root
	}
	if address, err := git(ctx, dir, "config", "remote.origin.url"); err == nil {
		c.Remote = hashRemote(address)
	}
	return c
}

func isCommit(id string) bool { return id != "" && strings.Trim(id, "0123456789abcdef") == "" }

// hashRemote returns one hash for a repository's addresses by ssh and by https. It leaves out the login, which may be a token.
func hashRemote(address string) string {
	if _, rest, hasScheme := strings.Cut(address, "://"); hasScheme {
		address = rest
	}
	address = strings.Replace(address[strings.LastIndex(address, "@")+1:], ":", "/", 1)
	sum := sha256.Sum256([]byte(strings.TrimSuffix(strings.TrimRight(address, "/"), ".git")))
	return fmt.Sprintf("%x", sum[:8])
}

// Compare returns the clone with the answer whether an applied commit is its own commit, or an ancestor of that.
func (c Clone) Compare(ctx context.Context, dir, applied string) Clone {
	own, other := strings.TrimSuffix(c.Commit, "-dirty"), strings.TrimSuffix(applied, "-dirty")
	if own == "" || !isCommit(other) {
		return c
	}
	_, err := git(ctx, dir, "rev-parse", "--quiet", "--verify", other+"^{commit}")
	if err == nil {
		_, err = git(ctx, dir, "merge-base", "--is-ancestor", other, own)
	}
	switch failed, _ := errors.AsType[*host.CommandError](err); {
	case err == nil:
		c.Has = applied
	case failed == nil || failed.Code != 1:
		c.Unknown = gitFailure(err)
	case c.Shallow:
		c.Unknown = "this clone is shallow"
	default:
		c.Lacks = applied
	}
	return c
}

// IsSameScroll reports whether an applied scroll has the same path in a clone of the same repository.
func (c Clone) IsSameScroll(applied state.Checkout) bool {
	same := func(a, b string) bool { return a != "" && a == b }
	isSameRepository := same(c.Root, applied.Root) || same(c.Remote, applied.Remote) || same(c.Has, applied.Commit)
	return isSameRepository && same(c.Path, applied.Path)
}

// cloneFor asks git about a host's scroll, and about the commit that the host has. Hosts with the same commit share the answer.
func (f *Fleet) cloneFor(ctx context.Context, p *part, name, dir string) (Clone, error) {
	c := once(f, &f.clones, dir, func() Clone { return ReadClone(ctx, dir) })
	if c.Commit == "" {
		return c, nil
	}
	a, err := f.ask(ctx, p, request{Commit: &name})
	if err != nil {
		return c, err
	}
	return once(f, &f.clones, dir+"\x00"+a.Commit, func() Clone { return c.Compare(ctx, dir, a.Commit) }), nil
}
