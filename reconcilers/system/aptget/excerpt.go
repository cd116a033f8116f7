package aptget

import (
	"bytes"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golem/internal/pattern"
	"golem/reconcilers/host"
	"golem/reconcilers/system/dpkg"
)

// An excerpt is a copy of apt's package lists, filtered to the packages that a simulation chose for installation.
// It saves apt from loading the full lists two more times, to download and to install.
type excerpt struct {
	dir string // the directory of the filtered lists; "" until they are written
	// pinned lists the packages downloaded with the filtered lists, as "name=version". The field seen is a fingerprint of
	// apt's configuration and of apt's and dpkg's state from before the download, to detect later changes.
	pinned []string
	seen   string
	// sharedLists is set while several installations share a download. It is a fingerprint of apt's configuration and
	// lists from before that download. isShared reports that the download used the excerpt, not the full lists.
	sharedLists string
	isShared    bool
}

func excerptOf(h *host.Host) *excerpt {
	return host.Remember(&h.Cache, "apt's excerpt", func() *excerpt { return &excerpt{} })
}

func (e *excerpt) options() []string {
	return append([]string{"-o", "Dir::State::lists=" + e.dir}, withoutCaches...)
}

// Prefetch downloads the package files of an installation into apt's cache. args are "name=version", "name-" or files.
// If golem is killed meanwhile, the next run waits for apt, because apt holds a lock that an undo needs.
func (c Client) Prefetch(flags, args []string) error {
	fetch := func(options []string) error {
		return c.whyFailed(c.runWhenUnlocked(c.downloadOnly(options, flags, args)))
	}
	e, seen := excerptOf(c.w.Host), fingerprint(c.w.Host, simulationInputs...)
	e.seen, e.sharedLists = "", ""
	// With NoRemove, a package missing from the excerpt can only make apt fail. In that case, or if the excerpt cannot
	// be written, fall back to the full lists.
	if slices.Contains(flags, NoRemove) && c.writeExcerpt(e, pinnedOf(args)) == nil {
		err := fetch(e.options())
		if err == nil {
			e.pinned, e.seen = pinnedOf(args), seen
		}
		if !errors.As(err, new(*Error)) {
			return err
		}
	}
	return fetch(nil)
}

func (c Client) downloadOnly(options, flags, args []string) host.Command {
	argv := slices.Concat(getCommand(options...), flags, []string{"--download-only", "install"}, args)
	return host.Command{Argv: argv, Env: dpkg.Unattended, Awaited: true, Timeout: c.w.Timeout}
}

// PrefetchShared downloads the packages of several installations, given as "name=version". It tries only once, and
// waits for no lock, because each installation can still call Prefetch.
func (c Client) PrefetchShared(flags, pinned []string) error {
	e, lists := excerptOf(c.w.Host), fingerprint(c.w.Host, ConfigDir, ListsDir)
	e.seen, e.sharedLists = "", ""
	options := []string{"-o", "Acquire::Retries=0"}
	e.isShared = c.writeExcerpt(e, pinned) == nil
	if e.isShared {
		options = append(options, e.options()...)
	}
	if _, err := c.run(c.downloadOnly(options, flags, pinned)); err != nil {
		return err
	}
	e.sharedLists = lists
	return nil
}

// ReuseShared takes the place of Prefetch for packages that the last PrefetchShared has downloaded. It reports false if
// apt's configuration or lists have changed since.
func (c Client) ReuseShared(pinned []string) bool {
	e := excerptOf(c.w.Host)
	if e.sharedLists == "" || e.sharedLists != fingerprint(c.w.Host, ConfigDir, ListsDir) {
		return false
	}
	if e.isShared {
		e.pinned, e.seen = pinned, fingerprint(c.w.Host, simulationInputs...)
	}
	return true
}

// Install installs packages. For speed, it reuses the filtered package lists of Prefetch, unless dpkg's state or apt's
// lists, marks or configuration have changed since.
func (c Client) Install(flags, args []string) error {
	e := excerptOf(c.w.Host)
	isFetched := e.seen != "" && slices.Equal(e.pinned, pinnedOf(args))
	if isFetched && slices.Contains(flags, NoRemove) && e.seen == fingerprint(c.w.Host, simulationInputs...) {
		flags = append(e.options(), flags...)
	}
	return c.Get(slices.Concat(flags, []string{"install"}, args)...)
}

// pinnedOf returns the arguments that have the form "name=version".
func pinnedOf(args []string) []string {
	return slices.DeleteFunc(slices.Clone(args), func(arg string) bool { return filepath.IsAbs(arg) || !strings.Contains(arg, "=") })
}

var (
	packagesList = pattern.Of(`^(.*_Packages)(\.(lz4|gz|xz|zst|bz2|lzma))?$`)
	// releaseFile matches the files from which apt decides whether it trusts an archive.
	releaseFile = pattern.Of(`_(InRelease|Release|Release\.gpg)$`)
)

// writeExcerpt writes copies of apt's lists with only the given packages ("name=version"). The copies keep their file
// names and all versions of each package, so apt takes the same files from the same repositories.
func (c Client) writeExcerpt(e *excerpt, pinned []string) error {
	h := c.w.Host
	files, err := h.ReadDir(ListsDir)
	if err != nil {
		return err
	}
	if !slices.ContainsFunc(files, packagesList().MatchString) {
		return errors.New("apt has no lists")
	}
	if e.dir == "" {
		h.AtClose = append(h.AtClose, func() error { return os.RemoveAll(e.dir) })
	} else if err := os.RemoveAll(e.dir); err != nil {
		return err
	}
	if e.dir, err = h.ScratchDir("lists"); err != nil {
		return err
	}
	names := map[string]bool{}
	for _, arg := range pinned {
		names[arg[:strings.IndexAny(arg, ":=")]] = true
	}
	for _, file := range files {
		source := filepath.Join(h.Root, ListsDir, file)
		if m := packagesList().FindStringSubmatch(file); m != nil {
			err = c.filterList(source, m[2] != "", filepath.Join(e.dir, m[1]), names)
		} else if releaseFile().MatchString(file) {
			err = os.Symlink(source, filepath.Join(e.dir, file))
		}
		if err != nil {
			return err
		}
	}
	// apt would store mirror lists in the directory auxfiles, but its download user cannot enter the scratch directory.
	// Block that name with a regular file, so that apt uses a temporary directory instead.
	return os.WriteFile(filepath.Join(e.dir, "auxfiles"), nil, 0o644)
}

// filterList copies the paragraphs of the named packages from one package list to another.
func (c Client) filterList(source string, compressed bool, target string, names map[string]bool) error {
	filter := &paragraphFilter{names: names}
	if compressed {
		argv := []string{"/usr/lib/apt/apt-helper", "cat-file", source}
		if _, err := c.w.Host.Do(c.ctx, host.Command{Argv: argv, Sink: filter, Timeout: queryTimeout}); err != nil {
			return err
		}
	} else {
		f, err := os.Open(source) // source is a symlink if the archive is local
		if err != nil {
			return err
		}
		defer f.Close()
		if _, err := io.Copy(filter, f); err != nil {
			return err
		}
	}
	filter.take(filter.rest)
	return os.WriteFile(target, filter.kept, 0o644)
}

// A paragraphFilter is a writer that keeps only the paragraphs of some packages.
type paragraphFilter struct {
	names      map[string]bool
	kept, rest []byte // rest is the paragraph that has not ended yet
}

func (f *paragraphFilter) Write(data []byte) (int, error) {
	f.rest = append(f.rest, data...)
	text := f.rest
	for {
		paragraph, after, ended := bytes.Cut(text, []byte("\n\n"))
		if !ended {
			f.rest = f.rest[:copy(f.rest, text)]
			return len(data), nil
		}
		f.take(paragraph)
		text = after
	}
}

func (f *paragraphFilter) take(paragraph []byte) {
	for line := range bytes.Lines(paragraph) {
		if name, ok := bytes.CutPrefix(line, []byte("Package:")); ok {
			if f.names[string(bytes.TrimSpace(name))] {
				f.kept = append(append(f.kept, bytes.Trim(paragraph, "\n")...), "\n\n"...)
			}
			return
		}
	}
}
