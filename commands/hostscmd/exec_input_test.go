package hostscmd

import (
	"context"
	"errors"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"golem/internal/phrases"
)

func TestASilentPipeIsRefusedAndASlowOneIsReadToItsEnd(t *testing.T) {
	for name, c := range map[string]struct {
		before, between time.Duration // the pauses of the writer
		waitsForever    bool
		want            string
		notices         int
	}{
		"late":             {before: inputPatience - time.Second, want: "ab"},
		"slow":             {between: time.Hour, want: "ab", notices: 1},
		"silent":           {before: time.Hour},
		"--wait-for-input": {before: time.Hour, waitsForever: true, want: "ab", notices: 1},
	} {
		synctest.Test(t, func(t *testing.T) {
			source, pipe := io.Pipe()
			go func() {
				defer pipe.Close()
				time.Sleep(c.before)
				io.WriteString(pipe, "a")
				time.Sleep(c.between)
				io.WriteString(pipe, "b")
			}()
			notices := 0
			r := &inputReader{source: source, waitsForever: c.waitsForever, notify: func(string) { notices++ }}
			data, err := r.readAll(t.Context())
			isRefused := strings.Contains(phrases.HintOf(err), "</dev/null")
			if string(data) != c.want || isRefused != (c.want == "") || notices != c.notices {
				t.Errorf("%s: %q after %d notices: %v", name, data, notices, err)
			}
			time.Sleep(2 * time.Hour) // the writer ends
		})
	}
}

func TestCtrlCEndsTheWaitForInput(t *testing.T) {
	source, pipe := io.Pipe()
	defer pipe.Close()
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := (&inputReader{source: source, waitsForever: true}).readAll(ctx); !errors.Is(err, context.Canceled) {
		t.Error(err)
	}
}
