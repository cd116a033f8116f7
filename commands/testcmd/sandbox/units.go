package sandbox

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
)

// recoveryTime is how long a service may crash after the boot, as when it starts before its database. It must then
// keep running for as long again.
const recoveryTime = 10 * time.Second

// listCrashesScript waits for $1 seconds. It then prints a line for each unit that has failed or was restarted: the name,
// and either "down" or the number of restarts.
const listCrashesScript = `sleep "$1"
systemctl show --property=Id,SubState,Result,NRestarts '*.service' '*.socket' '*.timer' '*.path' | awk -v RS= '{
	split("", unit)
	for (i = 1; i <= NF; i++) { split($i, pair, "="); unit[pair[1]] = pair[2] }
	if (unit["SubState"] ~ /failed|auto-restart/) { if (unit["Result"] != "success") print unit["Id"], "down" }
	else if (unit["NRestarts"] > 0) print unit["Id"], unit["NRestarts"]
}'`

// BrokenUnits returns the units that have failed or keep crashing, after watching them for some time. It omits the units
// that failed in the first boot, before any scroll.
func (c *Container) BrokenUnits(ctx context.Context, watch time.Duration) ([]string, error) {
	if crashes, err := c.listCrashes(ctx, watch); err != nil || len(crashes) == 0 {
		return nil, err
	}
	before, err := c.listCrashes(ctx, recoveryTime)
	if err != nil {
		return nil, err
	}
	crashes, err := c.listCrashes(ctx, recoveryTime)
	maps.DeleteFunc(crashes, func(unit, state string) bool { return state != "down" && state == before[unit] })
	return slices.Sorted(maps.Keys(crashes)), err
}

func (c *Container) listCrashes(ctx context.Context, after time.Duration) (map[string]string, error) {
	out, err := c.shell(ctx, listCrashesScript, fmt.Sprintf("%.2f", after.Seconds()))
	if err != nil {
		return nil, fmt.Errorf("list the container's units: %w", err)
	}
	crashes := map[string]string{}
	for line := range strings.SplitSeq(out, "\n") {
		if unit, state, ok := strings.Cut(line, " "); ok && !slices.Contains(c.failedAtBoot, unit) {
			crashes[unit] = state
		}
	}
	return crashes, nil
}

// UnitLog returns the last lines that a unit has logged.
func (c *Container) UnitLog(ctx context.Context, unit string) (string, error) {
	return c.podman.run(ctx, "exec", c.Name, "journalctl", "--quiet", "--output=cat", "--lines=8", "--unit="+unit)
}
