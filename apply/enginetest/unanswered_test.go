package enginetest

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"

	"golem/reconcilers/host"
	"golem/reconcilers/testkit/applytest"
	"golem/scrolls"
)

// A muter withholds the answer to each call of one command line, and lists the others.
type muter struct {
	mu    sync.Mutex
	muted string
	cause func(host.Command) error
	asked []string
	hits  int
}

func (m *muter) arrange(h *applytest.TempHost) {
	arrange := h.Arrange
	h.Arrange = func(opened *host.Host) {
		arrange(opened)
		answer := opened.Exec
		opened.Exec = func(ctx context.Context, c host.Command) (host.Output, error) {
			m.mu.Lock()
			defer m.mu.Unlock()
			line := strings.ReplaceAll(strings.Join(c.Argv, " "), h.Dir, "")
			if line == m.muted {
				m.hits++
				return host.Output{}, &host.CommandError{Argv: c.Argv, Code: -1, Err: m.cause(c)}
			}
			if !slices.Contains(m.asked, line) {
				m.asked = append(m.asked, line)
			}
			return answer(ctx, c)
		}
	}
}

func TestNoRunSaysDoneWithoutNamingAProgramThatGaveNoAnswer(t *testing.T) {
	withContainer := func(engine string) func(*testing.T) (*applytest.TempHost, *scrolls.Scroll) {
		return func(t *testing.T) (*applytest.TempHost, *scrolls.Scroll) {
			h := applytest.NewPodHost(t)
			h.MustApply(t, applytest.Once(applytest.Container("web", "app:1", "engine", engine)))
			return h.TempHost, applytest.Once(applytest.Container("web", "app:3", "engine", engine))
		}
	}
	hosts := map[string]func(*testing.T) (*applytest.TempHost, *scrolls.Scroll){
		"docker": withContainer("docker"), "podman": withContainer("podman"),
		"systemctl": func(t *testing.T) (*applytest.TempHost, *scrolls.Scroll) {
			h := applytest.NewUnitHost(t)
			h.Ctl("enable", "--now", "docker.service")
			return h.TempHost, applytest.Once(applytest.FileGlyph("/etc/conf", "new"), applytest.Service("web.service"),
				applytest.Service("docker.service", "restart_on", []any{"file:/etc/conf"}))
		},
	}
	causes := map[string]func(host.Command) error{
		"still running after": func(c host.Command) error { return &host.TimeoutError{Limit: c.Timeout} },
		"signal: killed":      func(host.Command) error { return &host.KilledError{} },
	}
	for program, prepare := range hosts {
		t.Run(program, func(t *testing.T) {
			t.Parallel()
			h, scroll := prepare(t)
			usual, hits := &muter{}, 0
			usual.arrange(h)
			h.MustApply(t, scroll)
			for _, line := range usual.asked {
				for words, cause := range causes {
					h, scroll := prepare(t)
					m := &muter{muted: line, cause: cause}
					m.arrange(h)
					report, err := h.Apply(scroll, "run")
					hits += m.hits
					said := fmt.Sprint(err, applytest.Failures(report), report.Notes)
					if saysDone := err == nil && !report.Partial(); saysDone && m.hits > 0 && !strings.Contains(said, words) {
						t.Errorf("%s: the run is done, and does not say %q: %s", line, words, said)
					}
				}
			}
			if hits < 4 {
				t.Errorf("only %d calls got no answer: %q", hits, usual.asked)
			}
		})
	}
}
