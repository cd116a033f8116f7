package cli

import (
	"fmt"
	"testing"

	"golem/e2e/internal/harness"
)

func TestANewTimeZoneIsRefusedIfItsNameStaysStale(t *testing.T) {
	t.Parallel()
	const block = `file "/etc/timezone" { content = "Europe/Berlin\n" }`
	for _, c := range []struct {
		old, zone, more string
		isStale         bool
	}{
		{"Etc/UTC\n", "Europe/Berlin", "", true},
		{"Etc/UTC\n", "Europe/Berlin", block, false},
		{"Etc/UTC\n", "UTC", "", false},
		{"", "Europe/Berlin", "", false},
	} {
		s := harness.NewStage(t)
		s.Write(t, "etc/hostname", "a\n")
		if c.old != "" {
			s.Write(t, "etc/timezone", c.old)
		}
		s.Declare(t, fmt.Sprintf("name = \"a\"\nlink \"/etc/localtime\" { target = \"/usr/share/zoneinfo/%s\" }\n%s\n", c.zone, c.more))
		if c.isStale {
			harness.Says(t, s.Run(t, 1, "plan").Stderr, block)
		} else {
			harness.Hides(t, "Warnings", s.Run(t, 0, "plan").Stdout)
		}
	}
}
