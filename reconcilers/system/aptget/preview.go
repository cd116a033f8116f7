package aptget

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/system/dpkg"
)

// A run may add an archive and install packages from it, so the plan needs the archive's lists before the host has the
// source. The plan downloads them into a scratch directory, and points apt's queries there.

// A NewSource is a file that the run will put into SourcesDir.
type NewSource struct {
	Name string
	// Text is the file's content. KeyFile is the path that it names for the archive's key, and Key is that key.
	Text, KeyFile, Key string
}

// Preview downloads the package lists of apt sources that the run will add, so that the plan's queries see their
// packages.
func (c Client) Preview(sources []NewSource) error {
	h := c.w.Host
	dir, err := h.ScratchDir("sources")
	if err != nil {
		return err
	}
	h.AtClose = append(h.AtClose, func() error { return os.RemoveAll(dir) })
	added, all := filepath.Join(dir, "new"), filepath.Join(dir, "all")
	lists, config := filepath.Join(dir, "lists"), filepath.Join(dir, "apt.conf")
	write := func(file, text string) error { return os.WriteFile(file, []byte(text), 0o600) }
	err = errors.Join(os.Mkdir(added, 0o700), os.Mkdir(all, 0o700), os.MkdirAll(filepath.Join(lists, "partial"), 0o700),
		linkAll(h, SourcesDir, all), linkAll(h, ListsDir, lists), write(config, fmt.Sprintf(previewFormat, all, lists)))
	for i, s := range sources {
		text, key := s.Text, filepath.Join(dir, fmt.Sprintf("%d.asc", i))
		if s.Key != "" {
			text = strings.ReplaceAll(text, s.KeyFile, key)
			err = errors.Join(err, write(key, s.Key))
		}
		_ = os.Remove(filepath.Join(all, s.Name)) // the link to the source that it replaces, if there is one
		err = errors.Join(err, write(filepath.Join(all, s.Name), text), write(filepath.Join(added, s.Name), text))
	}
	if err != nil {
		return fmt.Errorf("make room for the lists of new archives: %w", err)
	}
	update := append(updateOf(added), "-o", "Dir::State::lists="+lists, "-o", "Dir::Cache::pkgcache=",
		"-o", "Dir::Cache::srcpkgcache=", "-o", "APT::Sandbox::User=root", "update")
	for _, command := range []host.Command{
		{Argv: update, Env: dpkg.Unattended, Timeout: c.w.Timeout},
		{Argv: []string{"apt-get", "indextargets"}, Env: []string{"APT_CONFIG=" + config}, Timeout: queryTimeout},
	} {
		if err := refusal(h.Do(c.ctx, command)); err != nil {
			return err
		}
	}
	previewOf(h).config = config
	return nil
}

const previewFormat = `Dir::Etc::sourceparts %q;
Dir::State::lists %q;
Dir::Cache::pkgcache "";
Dir::Cache::srcpkgcache "";
`

// updateOf returns the start of an apt-get command that updates only the sources in the given directory.
func updateOf(parts string) []string {
	return []string{
		"apt-get", "-q", "-o", "Dir::Etc::sourcelist=/dev/null", "-o", "Dir::Etc::sourceparts=" + parts,
		"-o", "APT::Get::List-Cleanup=0", "-o", "APT::Update::Error-Mode=any",
	}
}

// linkAll fills the second directory with symlinks to the files in the first, a directory of the host. It skips apt's
// working files.
func linkAll(h *host.Host, from, to string) error {
	names, err := h.ReadDir(from)
	for _, name := range names {
		if name == "partial" || name == "lock" || name == "auxfiles" {
			continue
		}
		err = errors.Join(err, os.Symlink(filepath.Join(h.Root, from, name), filepath.Join(to, name)))
	}
	return err
}

// A preview holds the apt.conf path and the query cache of a plan that adds archives. config is "" if the plan adds none.
type preview struct {
	config string
	lists  *Lists
}

func previewOf(h *host.Host) *preview {
	return host.Remember(&h.Cache, "apt's new sources", func() *preview { return &preview{lists: newLists()} })
}

// previewConfig returns the apt.conf to use for queries, or "" for the host's configuration.
func (c Client) previewConfig() string {
	if c.w.Applying {
		return ""
	}
	return previewOf(c.w.Host).config
}

// HasPreview reports whether apt's queries include repositories that are planned, but not yet added to the host.
func (c Client) HasPreview() bool { return c.previewConfig() != "" }

// lists returns the query cache to use: the preview's if there is one, and otherwise the host's.
func (c Client) lists() *Lists {
	if c.HasPreview() {
		return previewOf(c.w.Host).lists
	}
	return ListsOf(c.w.Host)
}

// UpdateSource runs apt-get update for a single file in SourcesDir.
func (c Client) UpdateSource(file string) error {
	dir, err := c.w.Host.ScratchDir("source")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	if err := os.Symlink(filepath.Join(c.w.Host.Root, SourcesDir, file), filepath.Join(dir, file)); err != nil {
		return fmt.Errorf("read the new source: %w", err)
	}
	defer ListsOf(c.w.Host).Forget()
	return c.whyFailed(c.Change(append(updateOf(dir), "update")...))
}

// NeededLists returns the file names of the lists that the host's sources need, without compression suffixes.
func (c Client) NeededLists() ([]string, error) {
	argv := []string{"apt-get", "indextargets", "--no-release-info", "--format", "$(FILENAME)"}
	out, err := c.w.Host.Do(c.ctx, host.Command{Argv: argv, Awaited: true, Timeout: queryTimeout})
	if err != nil {
		return nil, refusal(out, err)
	}
	var names []string
	for file := range strings.FieldsSeq(string(out.Stdout)) {
		names = append(names, filepath.Base(file))
	}
	return names, nil
}
