package file

import (
	"fmt"
	"strings"

	"golem/internal/hcltext"
	"golem/reconcilers/port"
)

const zoneLink, zoneNameFile = "/etc/localtime", "/etc/timezone"

// staleZoneNameHarms returns the harm of a turn that sets the time zone, if /etc/timezone keeps the name of another one.
func staleZoneNameHarms(w *port.World, t *port.Turn) []port.Harm {
	if t.Resource != zoneLink || !t.Acts || t.Replacement == nil {
		return nil
	}
	_, zone, _ := strings.Cut(string(t.Replacement.To.Target), "/zoneinfo/")
	old := strings.TrimSpace(port.PlannedFiles{World: w}.Read(zoneNameFile))
	isSame := strings.TrimPrefix(old, "Etc/") == strings.TrimPrefix(zone, "Etc/")
	isUnnamed := zone == "" || old == ""
	if isUnnamed || isSame || w.CommandMentions("tzdata", "timezone") {
		return nil
	}
	h := port.Harm{
		Argument: "target", What: fmt.Sprintf("%s still names %.40q, and programs like Java read that file", zoneNameFile, old),
		Cures: []string{fmt.Sprintf("file %q { content = %s }", zoneNameFile, hcltext.Quote(zone+"\n"))}, Where: "beside this block",
	}
	if len(w.Claims(zoneNameFile)) > 0 {
		h.Where = "in place of that file's block"
	}
	return []port.Harm{h}
}
