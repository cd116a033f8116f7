package effect

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"golem/internal/pattern"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/system/systemd"
	"golem/scrolls"
	"golem/state"
)

// BIND loads each zone by itself, so a successful reload proves nothing about one zone's file. It refuses a signed zone whose
// serial has not risen, as after each undo, and it skips a dynamic zone without a word. Its log names zones, and not files.

const bindUnit, bindProgram = "named.service", "/usr/sbin/named"

// A zone is a primary zone of BIND.
type zone struct {
	id, file  string // id is the name in the log, like "example.org/IN" or "example.org/IN/VIEW"
	isDynamic bool
}

// These patterns see the output of named-checkconf -p, which has one statement on each line, and indents with tabs.
var (
	topStatement  = pattern.Of(`(?ms)^(?:view "([^"]*)"|zone ).*?^\};`)
	zoneStatement = pattern.Of(`(?ms)^zone "([^"]*)".*?^\};`)
	firstIndent   = pattern.Of(`(?m)^\t`)
	bindDirectory = pattern.Of(`(?m)^\tdirectory "([^"]*)";`)
	primaryType   = pattern.Of(`(?m)^\ttype (master|primary);`)
	fileOption    = pattern.Of(`(?m)^\tfile "([^"]*)";`)
	updateRule    = pattern.Of(`(?m)^\t(update-policy\b|allow-update\s*\{\s*("[^"]*"|[^\s}]+))`)
	// zoneMessage captures the zone and the text of a log line. The lines about the signed copy of a zone do not match.
	zoneMessage = pattern.Of(`\bzone (\S+)(?: \(unsigned\))?: (.*)`)
)

// zonesIn returns the primary zones in the output of named-checkconf -p.
func zonesIn(settings string) (all []zone) {
	var dir string
	if match := bindDirectory().FindStringSubmatch(settings); match != nil {
		dir = match[1]
	}
	for _, top := range topStatement().FindAllStringSubmatch(settings, -1) {
		text, suffix := top[0], "/IN"
		if view := top[1]; view != "" {
			text, suffix = firstIndent().ReplaceAllString(text, ""), "/IN/"+view
		}
		for _, statement := range zoneStatement().FindAllStringSubmatch(text, -1) {
			file, rule := fileOption().FindStringSubmatch(statement[0]), updateRule().FindStringSubmatch(statement[0])
			if file == nil || !primaryType().MatchString(statement[0]) {
				continue
			}
			z := zone{id: strings.TrimSuffix(statement[1], ".") + suffix, file: path.Clean(file[1]), isDynamic: rule != nil && rule[2] != `"none"`}
			if !path.IsAbs(z.file) {
				z.file = path.Join(dir, z.file)
			}
			all = append(all, z)
		}
	}
	return all
}

// zoneText returns the text of a log line if it is about the zone with an id, and otherwise "".
func (l logLine) zoneText(id string) string {
	if match := zoneMessage().FindStringSubmatch(l.text); match != nil && strings.EqualFold(match[1], id) {
		return match[2]
	}
	return ""
}

func (l logLine) loadsZone(id string) bool { return strings.HasPrefix(l.zoneText(id), "loaded serial") }

func readBindLog(ctx context.Context, h *host.Host, since time.Duration) []logLine {
	lines, _ := readJournal(ctx, h, bindUnit, "_SYSTEMD_UNIT="+bindUnit, systemd.Since(wallTime(since))) // the report names an incomplete log
	return slices.DeleteFunc(lines, func(l logLine) bool { return l.at < since })
}

// A zoneLoad is the state of a zone after a run has written its file.
type zoneLoad struct {
	loaded      string   // the version of the file that BIND serves
	refusal     *logLine // the first error since the last write, if BIND has then refused the zone
	hasReloaded bool     // BIND has finished a reload since the last write
}

// loadAfter compares the writes of a zone's file with BIND's log. loaded is the version that BIND had before them.
func (z zone) loadAfter(writes []change, loaded string, lines []logLine) zoneLoad {
	result := zoneLoad{loaded: loaded}
	var firstError *logLine
	for _, line := range lines {
		later := slices.IndexFunc(writes, func(c change) bool { return c.at > line.at })
		text := line.zoneText(z.id)
		switch {
		case later == 0:
		case later > 0:
			if line.loadsZone(z.id) {
				result.loaded = writes[later-1].to
			}
		case line.loadsZone(z.id):
			result.loaded = writes[len(writes)-1].to
		case strings.HasSuffix(line.text, "all zones loaded"):
			result.hasReloaded = true
		case strings.HasPrefix(text, "not loaded due to errors"):
			result.refusal = cmp.Or(firstError, &line)
		case firstError == nil && (strings.Contains(text, "serial") || strings.Contains(text, "failed")):
			firstError = &line
		}
	}
	return result
}

// addWrite records the new content of a file, which may be a zone's. Zones often lie outside /etc.
func (m *Monitor) addWrite(t *port.Turn, at time.Duration) {
	if !m.hasBind || t.Sort != port.PathSort {
		return
	}
	if r := t.Replacement; r != nil && !r.From.SameContent(r.To) {
		m.writes = append(m.writes, change{path: t.Resource, key: changedKey(t), step: t.Step, at: at, from: version(r.From), to: version(r.To)})
	}
}

// addUndoneWrites records that some steps' files are about to get their earlier content.
func (m *Monitor) addUndoneWrites(isUndone map[*state.Step]bool) {
	at := host.MonotonicNow()
	for _, c := range slices.Backward(m.writes) {
		if isUndone[c.step] {
			m.writes = append(m.writes, change{path: c.path, key: c.key, at: at, from: c.to, to: c.from})
		}
	}
}

// unloadedZones returns the files of zones that the run has written, and that BIND has then refused or skipped.
func (m *Monitor) unloadedZones(ctx context.Context) (all []Pending) {
	if len(m.writes) == 0 {
		return nil
	}
	settings, err := m.host.Query(ctx, journalTimeout, "/usr/bin/named-checkconf", "-p", "-x")
	if err != nil {
		return nil // the configuration test reports broken settings
	}
	writesByFile := map[string][]change{}
	for _, c := range m.writes {
		writesByFile[c.path] = append(writesByFile[c.path], c)
	}
	zones := slices.DeleteFunc(zonesIn(string(settings.Stdout)), func(z zone) bool { return writesByFile[z.file] == nil })
	if len(zones) == 0 {
		return nil
	}
	lines := readBindLog(ctx, m.host, m.began)
	for _, z := range zones {
		if p := m.pendingZone(z, writesByFile[z.file], lines); p.Obstacle != "" && !m.mayWait(p) {
			all = append(all, p)
		}
	}
	return all
}

// pendingZone describes a zone after the writes of its file. The result has no Obstacle if BIND has not declined the file.
func (m *Monitor) pendingZone(z zone, writes []change, lines []logLine) Pending {
	last := writes[len(writes)-1]
	p := Pending{Key: last.key, Path: z.file, Unit: bindUnit, Zone: z.id, Needs: restart, At: host.MonotonicNow(), Loaded: writes[0].from, Fired: true}
	if i := slices.IndexFunc(m.earlier, p.isSameFile); i >= 0 {
		p.Loaded = m.earlier[i].Loaded
	}
	load := z.loadAfter(writes, p.Loaded, lines)
	p.Loaded = load.loaded
	switch {
	case load.loaded == last.to:
	case load.refusal != nil:
		p.Obstacle = "It logged: " + strings.TrimSuffix(m.redact(bindUnit, *load.refusal, []scrolls.Key{p.Key}), ".")
		if strings.Contains(load.refusal.zoneText(z.id), "serial") {
			p.Obstacle += ". Apply the records that you want with a serial that is higher than any so far"
		}
	case z.isDynamic && load.hasReloaded:
		p.Obstacle = "The zone takes dynamic updates, so a reload skips its file. Change its records with nsupdate"
	}
	return p
}

// isZoneLoaded reports whether BIND has loaded a pending zone since it declined the file.
func (p Pending) isZoneLoaded(ctx context.Context, h *host.Host) bool {
	return p.Zone != "" && slices.ContainsFunc(readBindLog(ctx, h, p.At), func(l logLine) bool { return l.loadsZone(p.Zone) })
}

// describeZone returns the warning about a pending zone. No command loads such a file, so the warning has no Fix.
func (p Pending) describeZone(h *host.Host) Finding {
	reason := fmt.Sprintf("%s has not loaded the zone %s from %s. %s.", p.Unit, host.Quoted(p.Zone), host.Quoted(p.Path), p.Obstacle)
	return Finding{Fails: true, IsInStatus: true, Key: string(p.Key), Unit: p.Unit, Reason: h.Secrets.Redact(reason)}
}
