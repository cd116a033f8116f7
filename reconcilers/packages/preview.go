package packages

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
)

// A run may bring an archive, and packages from it. Its plan has to know those packages before the archive is on the host.
// So the plan has apt read the archive's lists into a directory of golem's own, and asks apt there.

// The places where apt has its sources and lists.
const (
	SourcesDir = "/etc/apt/sources.list.d"
	ListsDir   = "/var/lib/apt/lists"
)

// A NewSource is a file that the run will put into SourcesDir.
type NewSource struct {
	Name string
	// Text is what is in the file. KeyFile is where it says that the archive's key is, and Key is that key.
	Text, KeyFile, Key string
}

// Preview lets this plan see the packages of new sources.
func Preview(ctx context.Context, w *port.World, sources []NewSource) error {
	dir, err := w.Host.ScratchDir("sources")
	if err != nil {
		return err
	}
	w.Host.AtClose = append(w.Host.AtClose, func() error { return os.RemoveAll(dir) })
	added, all, lists := filepath.Join(dir, "new"), filepath.Join(dir, "all"), filepath.Join(dir, "lists")
	err = errors.Join(os.Mkdir(added, 0o700), os.Mkdir(all, 0o700), os.MkdirAll(filepath.Join(lists, "partial"), 0o700),
		linkAll(w.Host, SourcesDir, all), linkAll(w.Host, ListsDir, lists))
	for i, s := range sources {
		text, key := s.Text, filepath.Join(dir, fmt.Sprintf("%d.asc", i))
		if s.Key != "" {
			text = strings.ReplaceAll(text, s.KeyFile, key)
			err = errors.Join(err, os.WriteFile(key, []byte(s.Key), 0o600))
		}
		_ = os.Remove(filepath.Join(all, s.Name)) // the one that it replaces, if there is one
		err = errors.Join(err, os.WriteFile(filepath.Join(all, s.Name), []byte(text), 0o600), os.WriteFile(filepath.Join(added, s.Name), []byte(text), 0o600))
	}
	config := filepath.Join(dir, "apt.conf")
	err = errors.Join(err, os.WriteFile(config, fmt.Appendf(nil, "Dir::Etc::sourceparts %q;\nDir::State::lists %q;\nDir::Cache::pkgcache \"\";\nDir::Cache::srcpkgcache \"\";\n", all, lists), 0o600))
	if err != nil {
		return fmt.Errorf("make room for the lists of new archives: %w", err)
	}
	argv := append(updateOf(added), "-o", "Dir::State::lists="+lists, "-o", "Dir::Cache::pkgcache=", "-o", "Dir::Cache::srcpkgcache=", "-o", "APT::Sandbox::User=root", "update")
	out, err := w.Host.Do(ctx, host.Command{Argv: argv, Env: quiet, Timeout: w.Timeout})
	if err != nil {
		return aptSaid(out, err)
	}
	if out, err := w.Host.Do(ctx, host.Command{Argv: []string{"apt-get", "indextargets"}, Env: []string{"APT_CONFIG=" + config}, Timeout: dpkgTimeout}); err != nil {
		return aptSaid(out, err)
	}
	previewOf(w.Host).config = config
	return nil
}

// updateOf returns the words that have apt update the lists of the sources in one directory, and leave all others.
func updateOf(parts string) []string {
	return []string{"apt-get", "-q", "-o", "Dir::Etc::sourcelist=/dev/null", "-o", "Dir::Etc::sourceparts=" + parts, "-o", "APT::Get::List-Cleanup=0", "-o", "APT::Update::Error-Mode=any"}
}

// linkAll puts links to all files of a directory of the host into another one.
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

// A preview is apt's configuration for a plan that brings archives; its file is "" for none. It has lists of its own.
type preview struct {
	config string
	lists  *lists
}

func previewOf(h *host.Host) *preview {
	return host.Remember(&h.Cache, "apt's new sources", func() *preview { return &preview{lists: newLists()} })
}

// preview returns the configuration with which apt is asked; "" for the host's own.
func (v view) preview() string {
	if v.w.Applying {
		return ""
	}
	return previewOf(v.w.Host).config
}

// lists returns what is known of apt's lists: in a plan, those of new archives included.
func (v view) lists() *lists {
	if v.preview() != "" {
		return previewOf(v.w.Host).lists
	}
	return listsOf(v.w.Host)
}

// query asks apt something, in a plan with the new archives.
func (v view) query(argv ...string) (host.Output, error) {
	c := host.Command{Argv: argv, Timeout: dpkgTimeout}
	if config := v.preview(); config != "" {
		c.Env = []string{"APT_CONFIG=" + config}
	}
	return v.w.Host.Do(v.ctx, c)
}

// UpdateSource has apt update the lists of one source, which the run has written.
func UpdateSource(ctx context.Context, w *port.World, file string) error {
	dir, err := w.Host.ScratchDir("source")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	if err := os.Symlink(filepath.Join(w.Host.Root, SourcesDir, file), filepath.Join(dir, file)); err != nil {
		return fmt.Errorf("read the new source: %w", err)
	}
	v := view{ctx: ctx, w: w, cache: cacheOf(w)}
	out, err := v.change(append(updateOf(dir), "update")...)
	ForgetLists(w)
	return v.whyFailed(out, err)
}

// ForgetLists drops what was known of apt's lists, after they changed.
func ForgetLists(w *port.World) {
	l := listsOf(w.Host)
	l.mu.Lock()
	defer l.mu.Unlock()
	l.forget()
}

// NeededLists has apt read all of the host's sources. It returns the names of their lists, without a suffix for compression.
func NeededLists(ctx context.Context, w *port.World) ([]string, error) {
	argv := []string{"apt-get", "indextargets", "--no-release-info", "--format", "$(FILENAME)"}
	out, err := w.Host.Do(ctx, host.Command{Argv: argv, Awaited: true, Timeout: dpkgTimeout})
	if err != nil {
		return nil, aptSaid(out, err)
	}
	var names []string
	for file := range strings.FieldsSeq(string(out.Stdout)) {
		names = append(names, filepath.Base(file))
	}
	return names, nil
}
