package claims

import (
	"context"
	"path"
	"strings"

	"golem/reconcilers/host"
)

// OfCheckout claims a git checkout's tracked files with their directories, and its .git. It claims nothing of a broken
// checkout, whose files then count as data.
func OfCheckout(ctx context.Context, h *host.Host, top string) Set {
	all := Set{}
	listing, isReadable := listTracked(ctx, h, top)
	if !isReadable {
		return all
	}
	all.Add(top, Claim{Exists: true})
	all.Add(path.Join(top, ".git"), Whole)
	for line := range strings.SplitSeq(listing, "\x00") {
		tag, name, isEntry := strings.Cut(line, " ")
		if !isEntry {
			continue
		}
		const changedTag = "C"
		file := path.Join(top, name)
		all.Add(file, Claim{Exists: true, Content: true, IsEdited: tag == changedTag})
		for dir := path.Dir(file); host.Beneath(dir, top); dir = path.Dir(dir) {
			all.Add(dir, Claim{Exists: true})
		}
	}
	return all
}

// listTracked runs git ls-files as the owner of .git or of the directory, who controls the checkout's configuration.
func listTracked(ctx context.Context, h *host.Host, top string) (listing string, isReadable bool) {
	dirs := h.NewDirs()
	defer dirs.Close()
	dot, err := dirs.Look(path.Join(top, ".git"))
	if err != nil || dot.Type == host.Absent {
		return "", false
	}
	list := host.Command{
		Argv: []string{"git", "--git-dir=" + path.Join(top, ".git"), "--work-tree=" + top, "ls-files", "-z", "-t", "--cached", "--modified"},
		Env:  []string{"HOME=/nonexistent"}, Dir: top, Timeout: host.QueryTimeout,
	}
	owner := dot
	if dot.UID == 0 && h.UID == 0 {
		if owner, err = dirs.Look(top); err != nil {
			return "", false
		}
	}
	if owner.UID != h.UID {
		list.As = &host.Credentials{UID: owner.UID, GID: owner.GID}
	}
	out, err := h.Do(ctx, list)
	return string(out.Stdout), err == nil
}
