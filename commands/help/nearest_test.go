package help

import (
	"slices"
	"strings"
	"testing"
)

func TestAnUnknownTopicHasItsNearestOnes(t *testing.T) {
	for given, want := range map[string][]string{
		"secrts":     {"secrets", "secret"},
		"lien":       {"line"},
		"Backups":    {"backup"},
		"change-log": {"changelog"},
		"upgrades":   {"upgrade"},
		"postgres":   {"postgresql"},
		"rollbak":    {"rollback"},
		"check-":     {"check", "check-rules"},
		"flie":       {"file"},
		"nftables":   {"firewall"},
		"snapshot":   {"restic"},
		"qqqqqq":     nil,
		"":           nil,
		"(\xff\n[?*": nil,
	} {
		got, err := Nearest(given)
		lacksOne := slices.ContainsFunc(want, func(name string) bool { return !slices.Contains(got, name) })
		if err != nil || lacksOne || len(got) > maxNearest {
			t.Errorf("%q: got %q and %v, want %q", given, got, err, want)
		}
		if first := strings.Join(got[:min(len(got), 1)], ""); first != strings.Join(want[:min(len(want), 1)], "") {
			t.Errorf("%q: %q comes first, want %q", given, first, want)
		}
	}
}
