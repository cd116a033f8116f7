package replace

import (
	"golem/reconcilers/host"
	"golem/reconcilers/host/pathclass"
)

// This file ensures that no file is deleted or overwritten without a copy. Batch.Run calls it before its first change.

// noOtherCopy is the reason shown for the backup of a replaced file whose content the journal did not have.
const noOtherCopy = "golem replaced or removed it, and had no other copy"

// Exempt reports whether a path needs no backup: it is not a regular file, is empty, or is in a cache or /run.
func Exempt(path string, n host.Node) bool {
	return n.Type != host.File || n.Size == 0 || pathclass.IsCache(path)
}

// losesUnknown reports whether s deletes or overwrites content that may need a backup. Content with the hash s.Known
// needs none.
func (s *Replacement) losesUnknown() bool {
	isKnown := s.Known != "" && s.Known == s.From.Hash
	return s.From.Type == host.File && !s.From.SameContent(s.To) && !isKnown
}

// admit backs up the file that s would destroy. It skips files that need no backup (see Exempt), content with the hash
// s.Known, and content that the journal already has.
func (b *Batch) admit(s *Replacement) error {
	needsCopy := b.keep != nil && s.losesUnknown() && !Exempt(s.Path, s.From)
	if !needsCopy || b.journalHas(s.From.Hash) {
		return nil
	}
	now, err := b.Host.Observe(b.Dirs, s.Path, 0)
	if err != nil || now.Type != host.File {
		return err // if the path has changed since the plan, commit handles that
	}
	return b.keepAt(s.Path, now, noOtherCopy)
}

// journalHas reports whether the journal has a blob with this hash.
func (b *Batch) journalHas(hash string) bool {
	if b.blobs == nil {
		return false
	}
	blob, _, err := b.blobs.OpenBlob(hash)
	return err == nil && blob.Close() == nil
}
