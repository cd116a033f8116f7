package effect

import (
	"cmp"
	"fmt"
	"maps"
	"os"
	"path"
	"slices"
	"strings"

	"golem/internal/pattern"
	"golem/reconcilers/host"
	"golem/reconcilers/host/rootfs"
	"golem/reconcilers/port"
	"golem/reconcilers/system/systemd"
	"golem/scrolls"
)

// Postfix never reads the text of a lookup table like hash:/etc/postfix/virtual, but only a file that postmap builds from
// that text. A reload does not build it, and Postfix's configuration tests do not open it.

const postfixSettings = "/etc/postfix/main.cf"

// A table is a lookup table of Postfix whose source is in /etc.
type table struct {
	format, source string
	hasAliases     bool // the source has the syntax of /etc/aliases
}

var (
	tableName = pattern.Of(`\b(hash|btree|lmdb|cdb):(/etc/[\w./@+-]+)`)
	// continuation matches the line break before a line of main.cf that continues a setting.
	continuation = pattern.Of(`\n\s*[ \t]`)
	comment      = pattern.Of(`(?m)^[ \t]*#.*\n?`)
)

// tablesIn returns the tables that the text of a main.cf names. It omits the caches, which Postfix itself creates.
func tablesIn(text string) (all []table) {
	text = continuation().ReplaceAllString(comment().ReplaceAllString(text, ""), " ")
	dir := path.Dir(postfixSettings)
	text = strings.NewReplacer("$config_directory", dir, "${config_directory}", dir).Replace(text)
	settings := map[string]string{}
	for line := range strings.Lines(text) {
		name, value, _ := strings.Cut(line, "=")
		settings[strings.TrimSpace(name)] = value // the last one counts
	}
	for _, name := range slices.Sorted(maps.Keys(settings)) {
		if strings.Contains(name, "_cache_") || name == "address_verify_map" {
			continue
		}
		for _, match := range tableName().FindAllStringSubmatch(settings[name], -1) {
			all = appendNew(all, table{match[1], match[2], strings.HasPrefix(name, "alias_")})
		}
	}
	return all
}

func hasPostfix(h *host.Host) bool {
	return !rootfs.Root(h.Root).Lacks("/usr/sbin/postmap") && h.IsUp()
}

// currentTables returns the tables that the host's Postfix uses now.
func currentTables(h *host.Host) []table {
	if !hasPostfix(h) {
		return nil
	}
	return tablesIn(rootfs.Root(h.Root).Read(postfixSettings))
}

// built returns the file that Postfix opens.
func (t table) built() string {
	if t.format == "hash" || t.format == "btree" {
		return t.source + ".db"
	}
	return t.source + "." + t.format
}

// buildCommand returns the command that builds the table.
func (t table) buildCommand() []string {
	if t.hasAliases {
		return []string{"postalias", t.format + ":" + t.source}
	}
	return []string{"postmap", t.format + ":" + t.source}
}

const (
	isMissing  = "is missing"
	isOutdated = "is older than its source"
)

// defect returns isMissing, isOutdated, or "" for a table that is in effect.
func (t table) defect(root rootfs.Root) string {
	if root.Lacks(t.built()) {
		return isMissing
	}
	built, builtErr := os.Stat(root.Path(t.built()))
	source, sourceErr := os.Stat(root.Path(t.source))
	if builtErr == nil && sourceErr == nil && built.ModTime().Before(source.ModTime()) {
		return isOutdated
	}
	return ""
}

func (t table) isIgnored(patterns []string) bool {
	return isIgnored(patterns, "postfix.service", t.source)
}

// describe returns the warning about a table, with the command that builds it as the fix.
func (t table) describe(key, defect string) Finding {
	reason := fmt.Sprintf("Postfix reads the table %s, which %s.", host.Quoted(t.built()), defect)
	return Finding{Key: key, Unit: "postfix.service", Reason: reason, Fix: host.CommandText(t.buildCommand()), Fails: true, IsInStatus: true}
}

// commandBlock returns the block that makes a scroll build the table.
func (t table) commandBlock() string {
	return fmt.Sprintf("command %q {\n  run          = %s\n  triggered_by = %s\n  capture      = true\n}",
		"table-"+path.Base(t.source), hclList(t.buildCommand()), hclList([]string{t.source}))
}

// lastChange returns the run's last change of a file.
func (l *timeline) lastChange(file string) (c change, isChanged bool) {
	for _, c := range slices.Backward(l.changes) {
		if c.path == file {
			return c, true
		}
	}
	return change{}, false
}

// unbuiltTables returns a fault for each table that is not in effect after the run, if the run changes its source or
// makes main.cf name it. The argument before has the tables from before the run.
func (l *timeline) unbuiltTables(w *port.World, before []table) (all []fault) {
	if len(l.changes) == 0 || !hasPostfix(l.host) || systemd.RemovedWith(w, "postfix.service") != "" {
		return nil
	}
	root := rootfs.Root(l.host.Root)
	text := root.Read(postfixSettings)
	if !l.isRun {
		text = l.textAfter(postfixSettings)
	}
	settings, changesSettings := l.lastChange(postfixSettings)
	for _, t := range tablesIn(text) {
		cause, changesSource := l.lastChange(t.source)
		if !changesSource {
			cause = settings
		}
		isNew := changesSettings && !slices.Contains(before, t)
		if (!changesSource && !isNew) || t.isIgnored(l.ignoredFor(cause.key)) {
			continue
		}
		defect := t.defect(root)
		if !l.isRun {
			if cause.isWritten && changesSource && l.HasScroll { // an undo may restore the source's old time
				defect = cmp.Or(defect, isOutdated)
			}
			if defect == "" || l.mayBuild(t, cause) {
				continue
			}
			defect = "this run does not build from " + host.Quoted(t.source)
		}
		if defect == "" {
			continue
		}
		f := fault{change: cause, finding: t.describe(string(cause.key), defect)}
		f.finding.Fails = cause.cause != byRemoval || l.IsRollback
		if l.HasScroll && changesSource {
			f.harm, f.cure = strings.TrimSuffix(f.finding.Reason, "."), snippet{text: t.commandBlock()}
			f.finding = f.finding.withFix(l.host, "Add to the scroll:", t.commandBlock())
		} else {
			f.finding = f.finding.withFix(l.host, "Run:", f.finding.Fix)
		}
		all = append(all, f)
	}
	return all
}

// mayBuild reports whether a plan writes a table, or has a command that may build it after the given change.
func (l *timeline) mayBuild(t table, cause change) bool {
	_, isWritten := l.lastChange(t.built())
	return isWritten || slices.ContainsFunc(l.commands, func(c command) bool {
		namesTable := strings.Contains(c.line, path.Base(t.source)) || (t.hasAliases && strings.Contains(c.line, "newaliases"))
		isInTime := c.at > cause.at || cause.path != t.source
		return (namesTable && isInTime) || c.trigger.CoversFile(cause.key, cause.path)
	})
}

// unbuiltFrom returns the files that a unit needs, and that the run has not built from some changed files.
func unbuiltFrom(h *host.Host, unit string, changed []string) (files []string) {
	if name, _ := splitUnit(unit); name != "postfix" {
		return nil
	}
	for _, t := range currentTables(h) {
		if slices.Contains(changed, t.source) && t.defect(rootfs.Root(h.Root)) != "" {
			files = append(files, t.built())
		}
	}
	return files
}

// tableStatus returns, by scroll name, warnings about the tables that are not in effect. A table belongs to the scroll that
// declares its source. A missing one otherwise belongs to the scroll that declares main.cf.
func tableStatus(w *port.World, ignored func(scrolls.Key) []string) map[string][]Finding {
	findings := map[string][]Finding{}
	for _, t := range currentTables(w.Host) {
		defect, declared := t.defect(rootfs.Root(w.Host.Root)), t.source
		if defect == isMissing && scrollOf(w, declared) == "" {
			declared = postfixSettings
		}
		scroll := scrollOf(w, declared)
		if defect == "" || scroll == "" {
			continue
		}
		layers := w.Record(port.PathSort, declared).Layers
		if key := layers[len(layers)-1].Glyph.Key; !t.isIgnored(ignored(key)) {
			f := t.describe(string(key), defect)
			findings[scroll] = append(findings[scroll], f.withFix(w.Host, "Run:", f.Fix))
		}
	}
	return findings
}
