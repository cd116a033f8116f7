package systemd

import (
	"slices"
	"testing"
)

func TestThePortOfALogLineIsFoundAndNoTimeOfDay(t *testing.T) {
	for line, want := range map[string][]string{
		"2024/10/04 12:30:22 [emerg] 7#7: bind() to 0.0.0.0:80 failed (98: Address already in use)": {"80"},
		"(98)Address already in use: AH00072: make_sock: could not bind to address [::]:443":        {"443"},
		"listen tcp :8080: bind: address already in use":                                            {"8080"},
		"Error: listen EADDRINUSE: address already in use :::3000":                                  {"3000"},
		"error: Bind to port 22 on 0.0.0.0 failed: Address already in use.":                         {"22"},
		"OSError: [Errno 98] Address already in use":                                                nil,
	} {
		var got []string
		for _, match := range portInLog().FindAllStringSubmatch(line, -1) {
			got = append(got, match[1])
		}
		if !slices.Equal(got, want) || !addressInUse().MatchString(line) {
			t.Errorf("%s has the ports %v, want %v", line, got, want)
		}
	}
}
