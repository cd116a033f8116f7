package moves

import (
	"fmt"
	"strings"
	"time"
	"unicode/utf8"

	"golem/internal/phrases"
	"golem/reconcilers/host"
	"golem/reconcilers/host/mountinfo"
	"golem/reconcilers/port"
	"golem/state"
)

// answerTime is the timeout for accessing a link's target.
const answerTime = 5 * time.Second

// A foreignError reports that a link may belong to another user, or points to files that are not golem's. Unlike a
// missing disk, this does not resolve itself.
type foreignError struct{ error }

func (e foreignError) Unwrap() error { return e.error }

// followLink verifies the link's target, and sets it as m.To. marks lists the contents that the journal expects in m.From.
func (s *Search) followLink(m state.MovedDir, link host.Node, marks []mark) (state.MovedDir, error) {
	w := s.World
	if link.UID != 0 && link.UID != w.Host.UID {
		return m, foreignError{fmt.Errorf("the link belongs to %s, and golem follows only a link of root", w.Host.UserName(link.UID))}
	}
	if !answers(w.Host, m.Link) {
		return m, phrases.WithHint(host.Quoted(string(link.Target))+" does not answer", "see to its file system")
	}
	at, err := w.Resolve(m.Link, true)
	if err != nil {
		return m, foreignError{err}
	}
	target, err := w.Host.Glance(w.Dirs, at.Real)
	if err != nil {
		return m, err
	}
	m.To = at.Real
	name := host.Quoted(m.To)
	fstab, err := port.ReadFile(w.Host, host.Fstab)
	if err != nil {
		return m, err
	}
	switch {
	case target.Type == host.Absent:
		return m, phrases.WithHint(name+" is not there", "mount its disk, or correct the link")
	case target.Type != host.Dir:
		return m, foreignError{fmt.Errorf("%s is no directory", name)}
	case !target.Mount && awaitsMount(w, m, fstab):
		return m, phrases.WithHint(name+" is empty, and its disk is not mounted", "mount the disk")
	case m.To == m.From || len(marks) == 0:
		m.To = m.From
		return m, nil
	case host.Beneath(m.From, m.To) || host.Beneath(m.To, m.From):
		return m, fmt.Errorf("of %s and %s, one lies in the other", host.Quoted(m.From), name)
	case host.IsKernels(m.To) || !utf8.ValidString(m.Link+m.From+m.To):
		return m, fmt.Errorf("golem cannot keep records of %s", name)
	}
	m.Mount = target.Mount
	err = s.checkRecords(m, marks)
	if err != nil && m.From == m.Link && !isEmpty(w, m.To) {
		err = foreignError{err}
	}
	return m, err
}

// answers reports whether a link's target can be accessed within answerTime. A network file system may hang forever.
func answers(h *host.Host, link string) bool {
	done := make(chan struct{})
	go func() {
		defer close(done)
		w := port.NewWorld(h, nil) // this goroutine may hang, so it must not share the run's caches and open directories
		defer w.Close()
		if at, err := w.Resolve(link, true); err == nil {
			_, _ = h.Glance(w.Dirs, at.Real) // the caller repeats this call, and reports the error
		}
	}()
	select {
	case <-done:
		return true
	case <-time.After(answerTime):
		return false
	}
}

// awaitsMount reports whether a move's target is empty because its disk is not mounted: it was a mount point before, or
// is under an unmounted entry of /etc/fstab.
func awaitsMount(w *port.World, m state.MovedDir, fstab string) bool {
	lacksDisk := m.Mount && m.To == m.From
	for _, entry := range mountinfo.ParseFstab(fstab) {
		if point := strings.TrimRight(entry.Target, "/"); point != "" && within(m.To, point) {
			n, err := w.Host.Glance(w.Dirs, point)
			lacksDisk = lacksDisk || (err == nil && !n.Mount)
		}
	}
	return lacksDisk && isEmpty(w, m.To)
}

func isEmpty(w *port.World, dir string) bool {
	names, err := w.Host.ReadDir(dir)
	return err == nil && len(names) == 0
}
