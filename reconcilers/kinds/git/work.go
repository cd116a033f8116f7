package git

import (
	"cmp"
	"context"
	"io/fs"
	"maps"
	"os"
	"path"
	"slices"
	"strings"

	"golem/internal/pattern"
	"golem/reconcilers/host"
)

// work lists a checkout's local changes: everything that a fresh clone would lack.
type work struct {
	files      []string // edited, untracked and ignored
	repository string   // describes the first local change in .git, like a stash; "" for none
}

// findWork finds the local changes in a checkout. fetched is the commit that golem checked out.
func (r runner) findWork(ctx context.Context, now Checkout, fetched string) (work, error) {
	t, err := r.worktree(ctx)
	if err != nil {
		return work{}, err
	}
	untracked, err := r.untracked(t, r.dir)
	if err != nil {
		return work{}, err
	}
	found := work{files: append(members(t.edited), untracked...)}
	if err := r.addSubmoduleWork(ctx, &found); err != nil || found.repository != "" {
		return found, err
	}
	if staged := members(t.staged); len(staged) > 0 {
		found.repository = r.describeChangedFile(staged[0])
		return found, nil
	}
	for _, look := range []func() (string, error){
		r.operation,
		func() (string, error) { return r.ownRefs(ctx, now, fetched) },
		func() (string, error) { return r.ownGitFile(ctx) },
		func() (string, error) { return r.ownSetting(ctx) },
	} {
		if found.repository, err = look(); err != nil || found.repository != "" {
			break
		}
	}
	return found, err
}

func (r runner) describeChangedFile(path string) string {
	return host.Quoted(r.relative(path)) + " is not as the repository has it"
}

// operation describes a git command that somebody began and did not finish; "" for none.
func (r runner) operation() (string, error) {
	for _, op := range [][2]string{
		{"rebase-merge", "rebase"},
		{"rebase-apply", "rebase"},
		{"MERGE_HEAD", "merge"},
		{"REVERT_HEAD", "revert"},
		{"CHERRY_PICK_HEAD", "cherry-pick"},
		{"sequencer", "cherry-pick"},
		{"BISECT_LOG", "bisect"},
	} {
		if there, err := r.exists(r.gitDir + "/" + op[0]); err != nil || there {
			return "a " + op[1] + " is under way", err
		}
	}
	return "", nil
}

// ownRefs describes a ref or commit that exists only in this checkout, or returns "".
func (r runner) ownRefs(ctx context.Context, now Checkout, fetched string) (string, error) {
	refs, err := r.refs(ctx)
	if err != nil {
		return "", err
	}
	known, err := r.fetchedTags(refs)
	if err != nil {
		return "", err
	}
	var tips, tags []string
	for _, name := range slices.Sorted(maps.Keys(refs)) {
		switch {
		case strings.HasPrefix(name, "refs/remotes/origin/"), strings.HasPrefix(name, mirrorPrefix), known[name] == refs[name]:
		case strings.HasPrefix(name, "refs/heads/"):
			tips = append(tips, refs[name])
		case strings.HasPrefix(name, tagPrefix):
			tags = append(tags, name)
		case name == "refs/stash":
			return "it holds a stash", nil
		default:
			return host.Quoted(name) + " is only here", nil
		}
	}
	if found := r.ownTag(ctx, now.Source, refs, tags); found != "" {
		return found, nil
	}
	made, err := r.madeHere(ctx)
	if err != nil {
		return "", err
	}
	// The commit that golem checked out is not a local change, even if a force-push has removed it from the remote.
	tips = slices.DeleteFunc(append(tips, now.Commit), func(id string) bool { return sameCommit(id, fetched) })
	return r.ownCommit(ctx, append(tips, made...))
}

// ownTag describes the first of the given tags that the remote lacks, or returns "". It queries the remote, because
// somebody may have fetched or pushed the tags by hand.
func (r runner) ownTag(ctx context.Context, source string, refs map[string]string, tags []string) string {
	if len(tags) == 0 {
		return ""
	}
	remote, err := r.remoteRefs(ctx, source, tagPrefix+"*")
	for _, name := range tags {
		tag := "the tag " + host.Quoted(strings.TrimPrefix(name, tagPrefix))
		if err != nil {
			return tag + " may be only here: the source does not answer"
		}
		if remote[name] != refs[name] {
			return tag + " is only here"
		}
	}
	return ""
}

// onlyMoves matches the reflog entries of commands that create no commit.
var onlyMoves = pattern.Of(`^((checkout|clone|reset|branch):|(pull|merge)[^:]*: Fast-forward$)`)

// madeHere lists the commits that the reflogs show as created in this checkout.
func (r runner) madeHere(ctx context.Context) ([]string, error) {
	entries, err := r.list(ctx, "log", "--walk-reflogs", "-z", "--format=%H %gs", "HEAD", "--branches", "--")
	var made []string
	for _, line := range entries {
		if id, action, _ := strings.Cut(line, " "); !onlyMoves().MatchString(action) {
			made = append(made, id)
		}
	}
	return made, err
}

// ownCommit describes a commit that exists only in this checkout, or returns "". It searches the history of the commits in
// tips, and excludes the history of remote branches, tags and the revisions in the last arguments.
func (r runner) ownCommit(ctx context.Context, tips []string, holders ...string) (string, error) {
	if len(tips) == 0 {
		return "", nil
	}
	args := slices.Concat([]string{"log", "-1", "--format=%h %s", "--stdin", "--not", "--remotes", "--tags"}, holders, []string{"--"})
	own, err := r.reading(strings.Join(tips, "\n")+"\n").ask(ctx, args...)
	if own == "" {
		return "", err
	}
	return "the commit " + host.Quoted(own) + " is only here", err
}

// bookkeeping matches the files in .git that git and golem write by themselves (gitrepository-layout(5)).
var bookkeeping = pattern.Of(`^(HEAD|(FETCH|ORIG|REBASE)_HEAD|AUTO_MERGE|(COMMIT|TAG)_EDITMSG|config|index|sharedindex\.\w+|packed-refs|shallow|` +
	`gc\.(log|pid)|info/refs|logs/HEAD|(refs|logs/refs|reftable|objects/(info|pack|[0-9a-f]{2}))/.+|` + loginFile + `)$`)

// ownGitFile describes a file in .git that a fresh clone would lack, like a hook, or returns "".
func (r runner) ownGitFile(ctx context.Context) (found string, err error) {
	templates, err := r.templateDir(ctx)
	if err != nil {
		return "", err
	}
	err = host.Walk(r.w, r.dir+"/.git", func(file string, n host.Node) error {
		switch name := strings.TrimPrefix(file, r.dir+"/.git/"); {
		case found != "":
			return fs.SkipDir
		case n.Type == host.Dir, n.Type == host.Special, bookkeeping().MatchString(name):
		case strings.HasPrefix(name, "worktrees/"):
			found = "it has a linked work tree"
		case strings.HasPrefix(name, "modules/"):
			found = "it holds the repository of a submodule"
		default:
			if copied, err := r.isTemplate(file, path.Join(templates, name)); err != nil || copied {
				return err
			}
			found = host.Quoted(r.relative(file)) + " was added or changed here"
		}
		return nil
	})
	return found, err
}

// templateDir returns the directory that `git init` copies into a new .git.
func (r runner) templateDir(ctx context.Context) (string, error) {
	dir, err := r.lookUp(ctx, "config", "--path", "--get", "init.templateDir")
	if dir = cmp.Or(os.Getenv("GIT_TEMPLATE_DIR"), dir); err == nil && dir == "" {
		dir, err = r.ask(ctx, "--exec-path")
		dir += "/../../share/git-core/templates"
	}
	return path.Join("/", dir), err
}

// isTemplate reports whether a file in .git is as `git init` copied it.
func (r runner) isTemplate(file, template string) (bool, error) {
	var nodes [3]host.Node
	for i, at := range []string{file, template, r.commonDir + "/config"} {
		var err error
		if nodes[i], err = r.w.Host.Observe(r.w.Dirs, at, 0); err != nil {
			return false, err
		}
	}
	is, original, config := nodes[0], nodes[1], nodes[2]
	if planned, ok := r.w.Planned(file); ok {
		is = planned
	}
	// Upgrading git changes the sample hooks. A sample that is no newer than .git/config came from `git init`.
	oldSample := path.Ext(file) == ".sample" && is.Mtime <= config.Mtime
	matchesTemplate := is.Type == original.Type && is.Hash == original.Hash && is.Target == original.Target
	return oldSample || matchesTemplate, nil
}

var (
	// cloneSetting matches the settings that git writes by itself.
	cloneSetting = pattern.Of(`^(core\.(repositoryformatversion|filemode|bare|logallrefupdates|symlinks|ignorecase|precomposeunicode)|` +
		`extensions\.\w+|remote\.origin\.(url|fetch)|branch\..+\.(remote|merge)|submodule\..+\.(url|active))$`)
	configComment = pattern.Of(`(?m)^[^"\n]*[#;]`)
)

// ownSetting describes a setting that somebody added to the checkout; "" for none.
func (r runner) ownSetting(ctx context.Context) (string, error) {
	config, err := r.read(r.commonDir + "/config")
	if planned, ok := r.w.Planned(r.commonDir + "/config"); ok && planned.Data != nil {
		config = string(planned.Data)
	}
	if err != nil || configComment().MatchString(config) {
		return ".git/config has a comment", err
	}
	settings, err := r.reading(config).list(ctx, "config", "--file", "-", "-z", "--list")
	for _, setting := range settings {
		if name, value, _ := strings.Cut(setting, "\n"); !cloneSetting().MatchString(name) && value != fileHelper {
			section, _, _ := strings.Cut(name, ".") // a subsection may be a URL with a password
			return ".git/config sets " + host.Quoted(section+path.Ext(name)), err
		}
	}
	return "", err
}

// mountInside returns a mount point below the checkout's directory; "" for none.
func (r runner) mountInside() (found string, err error) {
	err = host.Walk(r.w, r.dir, func(path string, n host.Node) error {
		if n.Type != host.Dir || path == r.dir {
			return nil
		}
		n, err := r.observe(path)
		if n.Mount {
			found = path
			return fs.SkipDir
		}
		return err
	})
	return found, err
}
