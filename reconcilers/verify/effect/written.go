package effect

import (
	"io"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/host/rootfs"
	"golem/reconcilers/port"
)

// A written is a file that a run writes or removes, and that golem examines for mistakes at the run's end.
type written struct {
	change
	isDeclared   bool
	text, target string
	isTextKnown  bool
	ignored      mistake
}

// isExamined reports whether golem needs a file's text to find mistakes.
func isExamined(file string) bool {
	return isCrontab(file) || limitsFile().MatchString(file) || subsystemOf(file) != nil || isCloudFile(file) ||
		slices.Contains([]string{hostnameFile, zoneFile, postfixSettings, "/etc/hosts", "/etc/nsswitch.conf", "/etc/resolv.conf"}, file)
}

// addWritten records the file that t writes or removes.
func (l *timeline) addWritten(t *port.Turn) {
	if t.Step == nil || len(t.Step.Glyphs) == 0 {
		return
	}
	file := written{change: newChange(t, 0), isDeclared: len(t.Set) > 0}
	if file.key.Kind() == "hostname" && file.isDeclared {
		file.path, file.text = hostnameFile, port.Str(t.Set[0].Attrs, "name")
		l.written = append(l.written, file)
	}
	isSettings := host.Beneath(file.path, "/etc") || host.Beneath(file.path, caDir) || isCrontab(file.path)
	if t.Sort != port.PathSort || !isSettings {
		return
	}
	r, needsText := t.Replacement, isExamined(file.path)
	if r != nil && file.isDeclared {
		file.ignored = whyIgnored(l.host, file.path, r.To)
	}
	if r != nil && needsText {
		file.text, file.isTextKnown = l.textOf(file.path, r.To)
		file.target = string(r.To.Target)
	}
	if !l.isRun && file.isTextKnown && sysctlFile().MatchString(file.path) {
		l.sysctlBefore[file.path] = rootfs.Root(l.host.Root).Read(file.path)
	}
	if needsText || file.ignored.text != "" || l.lastWritten(file.path) != nil {
		l.written = append(l.written, file)
	}
}

// textOf is contentOf, also for a version that comes from the journal.
func (l *timeline) textOf(file string, n host.Node) (text string, isKnown bool) {
	if text, isKnown = contentOf(l.host, file, n); isKnown || n.Blob == "" || l.blobs == nil {
		return text, isKnown
	}
	r, _, err := l.blobs.OpenBlob(n.Blob)
	if err != nil {
		return "", false
	}
	defer r.Close()
	n.Data, _ = io.ReadAll(io.LimitReader(r, host.InlineSize)) // contentOf detects a failure by the hash
	return contentOf(l.host, file, n)
}

// lastWritten returns the run's last version of a file, or nil.
func (l *timeline) lastWritten(file string) *written {
	for i := range slices.Backward(l.written) {
		if l.written[i].path == file {
			return &l.written[i]
		}
	}
	return nil
}

// textAfter returns the text that an examined file has after the run; "" if that is unknown.
func (l *timeline) textAfter(file string) string {
	if last := l.lastWritten(file); last != nil {
		return last.text
	}
	return rootfs.Root(l.host.Root).Read(file)
}

// isInEffectAlready reports whether the running system agrees with the planned text of a subsystem's file.
func (l *timeline) isInEffectAlready(w *port.World, p Pending) bool {
	s, last := p.subsystem(), l.lastWritten(p.Path)
	if s == nil || s.matches == nil || last == nil {
		return false
	}
	return !last.isTextKnown || s.matches(l.host, p.Path, withoutPlanned(w, p.Path, last.text))
}

// fileFaults returns a fault for each written file that its reader ignores or misreads, sorted by key.
func (l *timeline) fileFaults(w *port.World) (all []fault) {
	for i, file := range l.written {
		if l.lastWritten(file.path) != &l.written[i] || isIgnored(l.ignoredFor(file.key), "", file.path) {
			continue
		}
		found := file.ignored
		if found.text == "" {
			found = l.mistakeIn(w, file)
		}
		if found.text == "" {
			continue
		}
		f := fault{change: file.change, finding: Finding{Key: string(file.key), Reason: w.Host.Secrets.Redact(found.text)}}
		if found.isCertain {
			f.harm, f.cure = strings.TrimSuffix(found.text, "."), snippet{text: found.cure, into: file.key}
		}
		all = append(all, f)
	}
	slices.SortFunc(all, func(a, b fault) int { return strings.Compare(a.finding.Key, b.finding.Key) })
	return all
}
