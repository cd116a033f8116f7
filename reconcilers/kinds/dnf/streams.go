package dnf

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"golem/internal/lists"
	"golem/reconcilers/host"
	"golem/reconcilers/host/replace"
	"golem/reconcilers/port"
	"golem/reconcilers/system/libdnf"
)

// A stream is a module stream that golem enables for a package, as dnf does for a default stream. Its Packages include those of
// the other streams in its transaction, because one stream may need another.
type stream struct {
	libdnf.Stream
	// Found has the NEVRAs of the stream's packages that were installed before.
	Found []string `json:"found,omitempty"`
	// Before is the earlier text of the module's file, or "" if there was none.
	Before string `json:"before,omitempty"`
}

func (s stream) entry() string { return "module:" + s.Name }

func (s stream) file() string { return libdnf.SettingsDir + "/modules.d/" + s.Name + ".module" }

// enabled returns the text that dnf writes to the module's file.
func (s stream) enabled() string {
	return fmt.Sprintf("[%s]\nname=%[1]s\nstream=%s\nprofiles=\nstate=enabled\n", s.Name, s.Stream.Stream)
}

func (s stream) hasText(w *port.World, text string) bool {
	return slices.Equal(strings.Fields(port.ReadOrEmpty(w.Host, s.file())), strings.Fields(text))
}

// installedIn returns the NEVRAs of the stream's packages in a database.
func (s stream) installedIn(d database) (all []string) {
	for _, name := range s.Packages {
		all = append(all, d.packages[name].nevras()...)
	}
	return all
}

func streamNames(all []stream) (names []string) {
	for _, s := range all {
		names = append(names, s.Name+":"+s.Stream.Stream)
	}
	return names
}

// takeStreams adds the streams that dnf would enable, unless an earlier transaction of the plan does.
func (b *batch) takeStreams(a *answer) {
	var packages []string
	for _, s := range a.Streams {
		packages = lists.Union(packages, s.Packages)
	}
	for _, offered := range a.Streams {
		if s := (stream{Stream: offered}); !b.after.streams[s.Name] {
			s.Packages = packages
			s.Found, s.Before = s.installedIn(b.before), port.ReadOrEmpty(b.w.Host, s.file())
			b.after.streams[s.Name], b.tx.Enables = true, append(b.tx.Enables, s)
			b.originals.entries[s.entry()] = &original{Stream: &s}
		}
	}
}

// resetStreams resets the streams that golem enabled, and whose packages are as before. It only forgets one that somebody has changed.
func (b *batch) resetStreams() {
	for _, name := range slices.Sorted(maps.Keys(b.originals.entries)) {
		o := b.originals.entries[name]
		if o == nil || o.Stream == nil || len(lists.Without(o.Stream.installedIn(b.after), o.Stream.Found)) > 0 {
			continue
		}
		if b.originals.entries[name] = nil; o.Stream.hasText(b.w, o.Stream.enabled()) {
			b.tx.Resets = append(b.tx.Resets, *o.Stream)
		}
	}
}

func (b *batch) describeStreams(entry *port.Change) {
	for _, name := range streamNames(b.tx.Enables) {
		entry.AddNote("enables the module stream " + name)
		port.Fields(entry.After)["enables_streams"] = streamNames(b.tx.Enables)
	}
	for _, name := range streamNames(b.tx.Resets) {
		entry.AddNote("resets the module stream " + name + ", which golem enabled")
		port.Fields(entry.After)["resets_streams"] = streamNames(b.tx.Resets)
	}
}

// switchStreams enables or resets streams. It leaves a module's file alone that somebody else has changed.
func switchStreams(ctx context.Context, w *port.World, keep replace.Keeper, all []stream, enables bool) error {
	var files []replace.PathNode
	for _, s := range all {
		from, to := s.enabled(), s.Before
		if enables {
			from, to = to, from
		}
		at, err := w.Resolve(s.file(), true)
		if err != nil {
			return err
		}
		n := host.Nothing()
		if to != "" {
			n = host.WithContent(host.Node{Type: host.File, Mode: host.DefaultFileMode, Flags: host.Any}, []byte(to))
		}
		if s.hasText(w, from) {
			files = append(files, replace.PathNode{Path: at.Real, Node: n})
		}
	}
	if len(files) == 0 {
		return nil
	}
	return w.PutFiles(ctx, keep, files, func(string, host.Node) bool { return true })
}
