package file

import (
	"fmt"
	"slices"
	"strings"

	"golem/reconcilers/port"
	"golem/scrolls"
)

const zoneLink, zoneNameFile = "/etc/localtime", "/etc/timezone"

// warnOfStaleZoneName warns if a turn sets the time zone, and /etc/timezone keeps the name of another one.
func warnOfStaleZoneName(w *port.World, t *port.Turn) {
	setsZone := t.Resource == zoneLink && len(t.Set) > 0 && t.Acts
	if w.Applying || !setsZone || t.Replacement == nil {
		return
	}
	_, zone, _ := strings.Cut(string(t.Replacement.To.Target), "/zoneinfo/")
	old := strings.TrimSpace(port.ReadOrEmpty(w.Host, zoneNameFile))
	isSame := strings.TrimPrefix(old, "Etc/") == strings.TrimPrefix(zone, "Etc/")
	if zone == "" || old == "" || isSame {
		return
	}
	if !slices.ContainsFunc(w.Glyphs, mayWriteZoneName) {
		t.Warnings = append(t.Warnings, port.Warning{Argument: "target", Message: fmt.Sprintf(
			"%s still names %.40q, and programs like Java read that file. Add: file %[1]q { content = %[3]q }", zoneNameFile, old, zone+"\n")})
	}
}

// mayWriteZoneName reports whether a glyph declares /etc/timezone, or runs a command like dpkg-reconfigure tzdata.
func mayWriteZoneName(g *scrolls.Glyph) bool {
	run := strings.Join(port.Strings(g.Attrs, "run"), " ")
	return port.Str(g.Attrs, "path") == zoneNameFile || strings.Contains(run, "tzdata") || strings.Contains(run, "timezone")
}
