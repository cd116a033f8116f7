package cli

import (
	"fmt"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
)

func TestANewTimeZoneGetsAWarningIfItsNameStaysStale(t *testing.T) {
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
		plan := s.Run(t, 0, "plan").Stdout
		if strings.Contains(plan, "Warnings") != c.isStale || strings.Contains(plan, block) != c.isStale {
			t.Errorf("%+v plans:\n%s", c, plan)
		}
	}
}
