package process

import (
	"bytes"
	"path"
	"slices"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/system/systemd"
)

// mark is the first line of a process's unit files and environment file. It identifies them if the journal is lost.
const mark = "# Made by golem: change the scroll, not this file.\n"

// markedPaths finds golem's files for a process that the journal does not know, by their "Made by golem" line. It returns
// nil if the .service file lacks that line. Bundle files have no such line, so only declared ones are included: the
// program may have written the others.
func (t *turn) markedPaths(w *port.World) ([]string, error) {
	service, timer := port.ServiceOf(t.name), timerOf(t.name)
	unitFile := func(unit string) string { return path.Join(systemd.Dir, unit) }
	var found []string
	for _, candidate := range []struct{ path, linksTo string }{
		{unitFile(service), ""},
		{unitFile(timer), ""},
		{envFile(t.name), ""},
		{unitFile("multi-user.target.wants/" + service), unitFile(service)},
		{unitFile("timers.target.wants/" + timer), unitFile(timer)},
	} {
		n, err := observe(w, candidate.path)
		if err != nil {
			return nil, err
		}
		hasMark := n.Type == host.File && bytes.HasPrefix(n.Data, []byte(mark))
		enables := n.Type == host.Link && string(n.Target) == candidate.linksTo && slices.Contains(found, candidate.linksTo)
		if (hasMark || enables) && !w.HasPathRecord(candidate.path) { // a file glyph may hold a copy of the text
			found = append(found, candidate.path)
		} else if len(found) == 0 {
			return nil, nil
		}
	}
	for p := range t.want.paths {
		if !isUnitFile(p) && p != envFile(t.name) && !w.HasPathRecord(p) {
			found = append(found, p)
		}
	}
	return found, nil
}

// observe returns the node at a path, as earlier steps of the run leave it.
func observe(w *port.World, p string) (host.Node, error) {
	if n, ok := w.Planned(p); ok {
		return n, nil
	}
	return w.Host.Observe(w.Dirs, p, host.InlineSize)
}
