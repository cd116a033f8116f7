package state

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// Other packages write files beside the journal, named like the journal plus one of these suffixes.
const (
	RunningSuffix   = ".running"   // names the command that the next run must wait for
	ScratchSuffix   = ".scratch"   // a directory for the temporary files of one run
	UnchangedSuffix = ".unchanged" // a directory that caches plans without changes
	StatusSuffix    = ".status"    // a directory with each scroll's last run, for golem status
	PauseSuffix     = ".pause"     // exists while unattended runs are paused
	KeySuffix       = ".key"       // the key for generated secrets
)

// logInfix separates the journal's file name from a log's name.
const logInfix = ".watched."

// replacedKeyInfix separates the journal's file name from the time at which a key was replaced.
const replacedKeyInfix = KeySuffix + ".replaced-"

// ownSuffixes and ownInfixes are appended to the journal's path to name all of its files (see docs/internals.md). An
// infix is followed by a name or a number.
var (
	ownSuffixes = []string{
		"", "-wal", "-shm", ".lock", ".new", ".backup.new", ".golem", ".golem.new", ".bin", ".blobs", RunningSuffix, ScratchSuffix, UnchangedSuffix,
		StatusSuffix, PauseSuffix, KeySuffix,
	}
	ownInfixes = []string{logInfix, replacedKeyInfix, ".backup-v", ".old-", ".new-"}
)

// Owns reports whether a path is one of a journal's files, or lies in one of its directories. The path need not exist.
func Owns(journal, path string) bool {
	rest, isBeside := strings.CutPrefix(path, journal)
	if !isBeside {
		return false
	}
	rest, _, _ = strings.Cut(rest, "/")
	return slices.Contains(ownSuffixes, rest) || slices.ContainsFunc(ownInfixes, func(infix string) bool { return strings.HasPrefix(rest, infix) })
}

// Suffixes returns the suffixes of a journal's file names: all fixed ones, and the variable ones that exist on disk.
func Suffixes(journal string) []string {
	all := slices.Clone(ownSuffixes)
	base := filepath.Base(journal)
	entries, _ := os.ReadDir(filepath.Dir(journal)) // opening the journal reports a directory that cannot be read
	for _, e := range entries {
		suffix := strings.TrimPrefix(e.Name(), base)
		if Owns(base, e.Name()) && !slices.Contains(all, suffix) {
			all = append(all, suffix)
		}
	}
	return all
}

// EarlierCopies returns the files beside a journal that hold an earlier state of it: its copy from before a migration,
// and the write-ahead log of a journal that was lost.
func EarlierCopies(journal string) (files []string) {
	for _, suffix := range Suffixes(journal) {
		if strings.HasPrefix(suffix, ".backup-v") || strings.HasPrefix(suffix, ".old-") {
			files = append(files, journal+suffix)
		}
	}
	return files
}
