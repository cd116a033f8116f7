package sockets

import (
	"slices"
	"testing"
)

func TestThePortOfALogLineIsFoundAndNoTimeOfDay(t *testing.T) {
	for line, want := range map[string][]int{
		"2024/10/04 12:30:22 [emerg] 7#7: bind() to 0.0.0.0:80 failed (98: Address already in use)": {80},
		"(98)Address already in use: AH00072: make_sock: could not bind to address [::]:443":        {443},
		"listen tcp :8080: bind: address already in use":                                            {8080},
		"Error: listen EADDRINUSE: address already in use :::3000":                                  {3000},
		"error: Bind to port 22 on 0.0.0.0 failed: Address already in use.":                         {22},
		"OSError: [Errno 98] Address already in use":                                                nil,
	} {
		if got, isInUse := InUse(line); !slices.Equal(got, want) || !isInUse {
			t.Errorf("%s has the ports %v, want %v", line, got, want)
		}
	}
	if ports, isInUse := InUse("Server listening on 0.0.0.0 port 22."); isInUse || ports != nil {
		t.Errorf("a success names the ports %v as taken", ports)
	}
}
