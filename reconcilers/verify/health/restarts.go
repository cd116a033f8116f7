package health

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"golem/reconcilers/host"
	"golem/reconcilers/system/systemd"
)

// findRestarting returns the services that look active but are in a crash loop, and those that systemd has just
// restarted after a clean exit. To save time, it queries only the most recently started services that set Restart=.
func (v *view) findRestarting(ctx context.Context, h *host.Host, s Scope) (crashing, recycling []string, err error) {
	const recently = 5 * time.Minute
	ages := map[string]time.Duration{}
	for id := range v.states {
		switch {
		case !v.hasProcess(id) || cmp.Or(v.files.Unit(id).Value("Restart"), "no") == "no":
		case v.started[id] == 0: // it has ended since systemd listed it
			ages[id] = 0
		case v.age(id) < recently:
			ages[id] = v.age(id)
		}
	}
	young := slices.SortedFunc(maps.Keys(ages), func(a, b string) int { return cmp.Compare(ages[a], ages[b]) })
	most := 4 // querying a service takes about two milliseconds
	if s.All {
		most = 32
	}
	young = slices.DeleteFunc(young[:min(len(young), most)], func(id string) bool { return systemd.IsKnownSteady(h, id, v.started[id]) })
	units, err := systemd.ShowActivity(ctx, h, young)
	for _, u := range units {
		crashes := countRecentCrashes(ctx, h, u)
		hasJustRestarted := u.Restarts > 0 && ages[u.Name] < provenAfter
		hasJustCrashed := hasJustRestarted && crashes > 0
		if hasJustCrashed || crashes > mostRestarts || !u.Running() {
			crashing = append(crashing, u.Name)
		} else if hasJustRestarted {
			recycling = append(recycling, u.Name)
		}
	}
	return crashing, recycling, err
}

// The MESSAGE_IDs that systemd logs when a unit ends (sd-messages.h).
const (
	unitSucceeded = "7ad2d189f7e94e70a38c781354912448"
	unitFailed    = "d9b373ed55a64feb8242e02dbe79a49c"
)

// countRecentCrashes counts the failures among a service's last few automatic restarts. NRestarts also counts clean exits, and
// crashes of long ago, so the journal decides. If the journal cannot be read, every restart counts as a crash.
func countRecentCrashes(ctx context.Context, h *host.Host, u *systemd.Unit) int {
	if u.Restarts == 0 {
		return 0
	}
	out, err := h.Query(ctx, 5*time.Second, "journalctl", "--quiet", "--no-pager", "--reverse", "--since=-20min",
		fmt.Sprint("--lines=", min(u.Restarts, mostRestarts+1)), "--output=cat", "--output-fields=MESSAGE_ID",
		"_PID=1", "UNIT="+u.ID, "MESSAGE_ID="+unitSucceeded, "MESSAGE_ID="+unitFailed)
	if err != nil || len(out.Stdout) == 0 {
		return u.Restarts
	}
	return strings.Count(string(out.Stdout), unitFailed)
}

// isRecyclingCleanly reports whether a service runs or is about to, and has not crashed lately.
func isRecyclingCleanly(ctx context.Context, h *host.Host, u *systemd.Unit) bool {
	isAlive := u.Running() || u.Loops()
	return isAlive && u.Result == "success" && countRecentCrashes(ctx, h, u) == 0
}
