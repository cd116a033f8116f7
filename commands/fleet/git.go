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

	"golem/commands/status"
	"golem/internal/phrases"
	"golem/reconcilers/host"
	"golem/scrolls"
	"golem/state"
)

// A Clone describes the git clone that contains a scroll.
type Clone struct {
	state.Checkout
	status.Ancestry
	// IsOlder is set by CompareWithHost if the clone's commit is an ancestor of the host's commit (status.Match).
	IsOlder bool `json:"IsOlder,omitempty"`
	// Precedes is the host's applied commit, if the clone's commit is an ancestor of it. CompareWithHost sets it.
	Precedes string `json:"Precedes,omitempty"`
	Shallow  bool   `json:"Shallow,omitempty"`
	// Compare stores the host's applied commit in Has if the clone's history contains it, and in Lacks if not.
	Has   string `json:"Has,omitempty"`
	Lacks string `json:"Lacks,omitempty"`
	// Unknown is the reason why git could not determine or compare the commit.
	Unknown string `json:"Unknown,omitempty"`
	// DirtyFiles lists the scroll's files that differ from the commit. MarkDirty sets it.
	DirtyFiles []string `json:"DirtyFiles,omitempty"`

	topLevel string
	changes  []string // all paths that git status lists, relative to topLevel; an untracked directory ends in a slash
}

// gitTimeout limits each git command. An apply can proceed without git's answer.
const gitTimeout = 10 * time.Second

// runGit runs git in dir, with optional locks and fetching disabled. It unsets GIT_DIR and related variables, which
// golem inherits when a git hook starts it.
func runGit(ctx context.Context, dir string, args ...string) (string, error) {
	out, err := runLocal(ctx, host.Command{
		Argv:  append([]string{"git", "--no-optional-locks", "-c", "core.fsmonitor=", "-c", "protocol.allow=never", "-C", dir}, args...),
		Unset: []string{"GIT_DIR", "GIT_WORK_TREE", "GIT_INDEX_FILE"}, Timeout: gitTimeout,
	})
	return strings.TrimSuffix(string(out.Stdout), "\n"), err
}

// gitErrorText returns the first line of git's error message.
func gitErrorText(err error) string {
	text := err.Error()
	if failed, ok := errors.AsType[*host.CommandError](err); ok {
		text = cmp.Or(failed.Message, text)
	}
	line, _, _ := strings.Cut(text, "\n")
	return "git says: " + strings.TrimPrefix(line, "fatal: ")
}

// findGitDir returns the path of the .git at or above a directory, or "".
func findGitDir(dir string) string {
	dir, err := filepath.Abs(dir)
	if err == nil {
		dir, err = filepath.EvalSymlinks(dir)
	}
	for last := ""; err == nil && dir != last; last, dir = dir, filepath.Dir(dir) {
		if _, err := os.Lstat(filepath.Join(dir, ".git")); err == nil {
			return filepath.Join(dir, ".git")
		}
	}
	return ""
}

// ReadClone describes the git clone that contains dir. On failure it sets only Unknown.
func ReadClone(ctx context.Context, dir string) Clone {
	if findGitDir(dir) == "" {
		return Clone{Unknown: "the scroll is in no git repository"}
	}
	if _, err := exec.LookPath("git"); err != nil {
		return Clone{Unknown: "git is not installed"}
	}
	listing, err := runGit(ctx, dir, "status", "--porcelain=v2", "--branch", "--no-ahead-behind", "--no-renames", "--untracked-files=normal", "-z")
	if err != nil {
		return Clone{Unknown: gitErrorText(err)}
	}
	commit, changes := parseGitStatus(listing)
	if !isCommitID(commit) {
		return Clone{Unknown: "the repository has no commit yet"}
	}
	place, err := runGit(ctx, dir, "rev-parse", "--is-shallow-repository", "--show-toplevel", "--show-prefix")
	if err != nil {
		return Clone{Unknown: gitErrorText(err)}
	}
	shallow, place, _ := strings.Cut(place, "\n")
	topLevel, path, _ := strings.Cut(place, "\n")
	c := Clone{Checkout: state.Checkout{Commit: commit, Path: filepath.Clean(path)}, Shallow: shallow == "true", topLevel: topLevel, changes: changes}
	if root, err := runGit(ctx, dir, "rev-list", "--max-parents=0", "--first-parent", commit, "--"); err == nil && !c.Shallow {
		c.Root = root
	}
	if address, err := runGit(ctx, dir, "config", "remote.origin.url"); err == nil {
		c.Remote = hashRemote(address)
	}
	if log, err := runGit(ctx, dir, "rev-list", "--timestamp", fmt.Sprint("--max-count=", maxAncestors), commit, "--"); err == nil {
		c.Ancestry = parseAncestry(log, c.Shallow)
	}
	return c
}

// parseGitStatus parses the output of git status --porcelain=v2 --branch --no-renames -z.
func parseGitStatus(listing string) (commit string, changes []string) {
	fieldCounts := map[string]int{"1": 9, "u": 11, "?": 2} // of a changed, an unmerged and an untracked entry
	for entry := range strings.SplitSeq(listing, "\x00") {
		kind, _, _ := strings.Cut(entry, " ")
		if id, ok := strings.CutPrefix(entry, "# branch.oid "); ok {
			commit = id
		} else if fields := strings.SplitN(entry, " ", fieldCounts[kind]); len(fields) > 0 {
			changes = append(changes, fields[len(fields)-1])
		}
	}
	return commit, changes
}

// MarkDirty returns a copy of c whose commit ends in "-dirty" if git lists a file that the scroll's load depends on.
func (c Clone) MarkDirty(ctx context.Context, scroll *scrolls.Scroll) Clone {
	var candidates []string
	for _, name := range scroll.InputsAmong(c.topLevel, c.changes) {
		if strings.HasSuffix(name, "/") { // if git cannot list its files, the untracked directory itself counts
			if files, err := runGit(ctx, c.topLevel, "--literal-pathspecs", "ls-files", "--others", "--exclude-standard", "-z", "--", name); err == nil {
				candidates = append(candidates, strings.FieldsFunc(files, func(r rune) bool { return r == 0 })...)
				continue
			}
		}
		candidates = append(candidates, name)
	}
	if c.DirtyFiles = scroll.InputsAmong(c.topLevel, candidates); len(c.DirtyFiles) > 0 {
		c.Commit += "-dirty"
	}
	return c
}

// maxAncestors bounds the commits that a status.Ancestry lists.
const maxAncestors = 200

// parseAncestry parses the output of git rev-list --timestamp.
func parseAncestry(log string, isShallow bool) (a status.Ancestry) {
	var ids []string
	for line := range strings.Lines(log) {
		var id string
		if _, err := fmt.Sscan(line, &a.CutAt, &id); err == nil && len(id) >= status.AncestorLength {
			ids, a.Time = append(ids, id[:status.AncestorLength]), cmp.Or(a.Time, a.CutAt)
		}
	}
	if !isShallow && len(ids) < maxAncestors {
		a.CutAt = 0
	}
	a.Ancestors = strings.Join(ids[min(1, len(ids)):], " ") // skip ids[0], which is the commit itself
	return a
}

// HeadCommit returns the commit that is checked out at dir, or "". It is much faster than ReadClone, since it starts
// git only for a packed branch or a linked worktree.
func HeadCommit(ctx context.Context, dir string) string {
	gitDir := findGitDir(dir)
	if gitDir == "" {
		return ""
	}
	head, err := os.ReadFile(filepath.Join(gitDir, "HEAD"))
	if ref, isBranch := strings.CutPrefix(strings.TrimSpace(string(head)), "ref: "); isBranch {
		head, err = os.ReadFile(filepath.Join(gitDir, ref))
	}
	if err == nil {
		return strings.TrimSpace(string(head))
	}
	commit, _ := runGit(ctx, dir, "rev-parse", "--quiet", "--verify", "HEAD") // prints nothing if it fails
	return commit
}

// ResolveCommit resolves a git revision name to a commit ID, trying the clone at each of dirs in turn. If no clone
// knows the name but it consists of at least 7 hex digits, it is returned unchanged. An empty name gives "".
func ResolveCommit(ctx context.Context, name string, dirs ...string) (id string, err error) {
	if name == "" {
		return "", nil
	}
	for _, dir := range dirs {
		if id, err = runGit(ctx, dir, "rev-parse", "--verify", "--end-of-options", name+"^{commit}"); err == nil {
			return id, nil
		}
	}
	if isCommitID(name) && len(name) >= 7 {
		return name, nil
	}
	return "", phrases.WithHint(fmt.Sprintf("find the commit %q: %s", name, gitErrorText(err)), "run this in a clone that has it, or give the commit's id")
}

// ScrollDir returns the directory of a scroll, given the path of that directory or of a single file.
func ScrollDir(path string) string {
	if info, err := os.Stat(path); err == nil && !info.IsDir() {
		return filepath.Dir(path)
	}
	return path
}

func isCommitID(id string) bool { return id != "" && strings.Trim(id, "0123456789abcdef") == "" }

// hashRemote hashes a remote URL so that its ssh and https forms give the same hash. It omits the user part, which may
// be a token.
func hashRemote(address string) string {
	if _, rest, hasScheme := strings.Cut(address, "://"); hasScheme {
		address = rest
	}
	address = strings.Replace(address[strings.LastIndex(address, "@")+1:], ":", "/", 1)
	sum := sha256.Sum256([]byte(strings.TrimSuffix(strings.TrimRight(address, "/"), ".git")))
	return fmt.Sprintf("%x", sum[:8])
}

// Compare checks whether the applied commit is the clone's commit or an ancestor of it. It returns a copy of c with the
// result in Has, Lacks or Unknown.
func (c Clone) Compare(ctx context.Context, dir, applied string) Clone {
	own, other := strings.TrimSuffix(c.Commit, "-dirty"), strings.TrimSuffix(applied, "-dirty")
	if own == "" || !isCommitID(other) {
		return c
	}
	_, err := runGit(ctx, dir, "rev-parse", "--quiet", "--verify", other+"^{commit}")
	if err == nil {
		_, err = runGit(ctx, dir, "merge-base", "--is-ancestor", other, own)
	}
	switch failed, _ := errors.AsType[*host.CommandError](err); {
	case err == nil:
		c.Has = applied
	case failed == nil || failed.Code != 1:
		c.Unknown = gitErrorText(err)
	case c.Shallow:
		c.Unknown = "this clone is shallow"
	default:
		c.Lacks = applied
	}
	return c
}

// CompareWithHost is like Compare, but also sets Has if the clone contains the host's matched commit (status.Match).
// After a squash merge, a clone may contain the matched commit but lack the applied one.
func (c Clone) CompareWithHost(ctx context.Context, dir, applied, matched string) Clone {
	if matched != "" && c.Compare(ctx, dir, matched).Has == matched {
		c.Has = applied
		return c
	}
	c.IsOlder = IsAncestor(ctx, dir, c.Commit, matched)
	if c = c.Compare(ctx, dir, applied); c.Has != applied && IsAncestor(ctx, dir, c.Commit, applied) {
		c.Precedes = applied
	}
	return c
}

// IsSameScroll reports whether c and the applied checkout refer to the same path in the same git repository.
func (c Clone) IsSameScroll(applied state.Checkout) bool {
	same := func(a, b string) bool { return a != "" && a == b }
	isSameRepository := same(c.Root, applied.Root) || same(c.Remote, applied.Remote) || same(c.Has, applied.Commit)
	return isSameRepository && same(c.Path, applied.Path)
}

// cloneFor reads the scroll's clone, and compares it with the commit that the host last applied. Results are cached
// across hosts.
func (f *Fleet) cloneFor(ctx context.Context, t *target, name, dir string) (Clone, error) {
	c := memoize(&f.clones, dir, func() Clone { return ReadClone(ctx, dir) })
	if c.Commit == "" {
		return c, nil
	}
	a, err := f.query(ctx, t, request{QueryCommit: &name})
	if err != nil {
		return c, err
	}
	return memoize(&f.clones, dir+"\x00"+a.Commit+" "+a.Matched, func() Clone { return c.CompareWithHost(ctx, dir, a.Commit, a.Matched) }), nil
}

// isAncestor is IsAncestor for f.Dir, with cached results.
func (f *Fleet) isAncestor(ctx context.Context, older, newer string) bool {
	return memoize(&f.ancestry, older+" "+newer, func() bool { return IsAncestor(ctx, f.Dir, older, newer) })
}

// IsAncestor reports whether older is a proper ancestor of newer in the clone at dir. It returns false if git fails.
func IsAncestor(ctx context.Context, dir, older, newer string) bool {
	older, newer = strings.TrimSuffix(older, "-dirty"), strings.TrimSuffix(newer, "-dirty")
	if older == newer || !isCommitID(older) || !isCommitID(newer) {
		return false
	}
	_, err := runGit(ctx, dir, "merge-base", "--is-ancestor", older, newer)
	return err == nil
}
