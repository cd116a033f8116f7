package git

import (
	"context"
	"path"
	"strings"

	"golem/reconcilers/host"
	"golem/scrolls"
)

// pinnedCommit returns the commit for a glyph's branch or tag: the one that a run on several hosts has pinned, or else head.
// head is the commit that the source names now, or "" if the source lacks that branch or tag.
func (r runner) pinnedCommit(ctx context.Context, g *scrolls.Glyph, source, head string) string {
	recorder, ref := r.w.Host.Run.Pins, host.PinRefOf(withoutLogin(source), argumentsOf(g.Attrs).version)
	commit := recorder.Given(ref)
	if commit == head || !commitID().MatchString(commit) || r.localSourceLacks(ctx, source, commit) {
		commit = head
	}
	if commit != "" {
		recorder.Record(ref, host.Pin{Commit: commit, Key: g.Key})
	}
	return commit
}

// localSourceLacks reports whether a source is a directory of this host, and is known to lack a commit. On another host, the
// same path may be an unrelated repository.
func (r runner) localSourceLacks(ctx context.Context, source, commit string) bool {
	dir := strings.TrimPrefix(source, "file://")
	if !path.IsAbs(dir) {
		return false
	}
	found, err := r.at(dir).commit(ctx, commit)
	return err == nil && found == "" // if git cannot tell, as for a bundle, the fetch decides
}
