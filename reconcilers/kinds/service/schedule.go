package service

import (
	"context"
	"fmt"
	"os"
	"path"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/system/systemd"
	"golem/scrolls"
)

// timeKeys maps a timer's time settings to the systemd-analyze command that parses them.
var timeKeys = map[string]string{
	"OnCalendar": "calendar", "OnActiveSec": "timespan", "OnBootSec": "timespan", "OnStartupSec": "timespan",
	"OnUnitActiveSec": "timespan", "OnUnitInactiveSec": "timespan", "RandomizedDelaySec": "timespan", "AccuracySec": "timespan",
}

// Review is a part of the port.ResourceType. It rejects timer files with an invalid schedule, which systemd would load but never fire.
func (Reconciler) Review(ctx context.Context, w *port.World, glyphs []*scrolls.Glyph) []port.Mistake {
	var mistakes []port.Mistake
	for _, g := range glyphs {
		isTimer := g.Kind == "file" && isTimerFile(fileArgumentsOf(g.Attrs).path)
		if !isTimer || !w.Host.Systemd() || isAsBefore(w, g) {
			continue
		}
		attr, text := textOf(g)
		for i, line := range strings.Split(text, "\n") {
			key, value, _ := strings.Cut(strings.TrimSpace(line), "=")
			key, value = strings.TrimSpace(key), strings.TrimSpace(value)
			sort := timeKeys[key]
			isLiteralTime := sort != "" && value != "" && !strings.ContainsAny(value, `%\`)
			if !isLiteralTime || systemd.CanRead(ctx, w, sort, value) {
				continue
			}
			like := `"daily" or "Mon *-*-* 03:00"`
			if sort == "timespan" {
				like = `"15min" or "1h 30s"`
			}
			mistakes = append(mistakes, port.Mistake{Glyph: g, Problem: scrolls.Problem{
				Attr: attr, Summary: "Not a schedule",
				Detail: fmt.Sprintf("Line %d of the unit says %s=%s, which systemd cannot read: the timer would never fire. "+
					"Write it as systemd.time(7) has it, like %s.", i+1, key, value, like),
			}})
		}
	}
	return mistakes
}

// isTimerFile reports whether a path is a timer's unit file or drop-in.
func isTimerFile(p string) bool {
	dir := path.Dir(p)
	if strings.HasSuffix(p, ".conf") && strings.HasSuffix(dir, ".timer.d") {
		p, dir = strings.TrimSuffix(dir, ".d"), path.Dir(dir)
	}
	return strings.HasSuffix(p, ".timer") && host.IsUnitDir(dir)
}

// isAsBefore reports whether a file glyph declares the same content as at its last apply.
func isAsBefore(w *port.World, g *scrolls.Glyph) bool {
	args := fileArgumentsOf(g.Attrs)
	record := w.Record(port.PathSort, args.path)
	if record == nil {
		return false
	}
	for _, l := range record.Layers {
		if l.Key == g.Key {
			old := fileArgumentsOf(l.Glyph.Attrs)
			return old.hasContent == args.hasContent && old.content == args.content && old.sourceHash == args.sourceHash
		}
	}
	return false
}

// textOf returns a file glyph's content, and the name of the argument that provides it.
func textOf(g *scrolls.Glyph) (attr, text string) {
	if file := g.Files["source"]; file != "" {
		data, _ := os.ReadFile(file) // the kind file reports an unreadable source
		return "source", string(data)
	}
	return "content", fileArgumentsOf(g.Attrs).content
}
