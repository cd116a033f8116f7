package enginetest

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"golem/reconcilers/host"
	"golem/reconcilers/testkit/applytest"
	"golem/scrolls"
)

// A plan asks the engine nothing twice, and nothing more for further containers of the same image.
func TestAPlanRepeatsNoPodmanOrDockerQuery(t *testing.T) {
	asks := func(containers int) int {
		h := applytest.NewPodHost(t)
		asked := map[string]int{}
		arrange := h.Arrange
		h.Arrange = func(own *host.Host) {
			arrange(own)
			run := own.Exec
			own.Exec = func(ctx context.Context, c host.Command) (host.Output, error) {
				asked[strings.Join(c.Argv, " ")]++
				return run(ctx, c)
			}
		}
		glyphs := []*scrolls.Glyph{applytest.Network("lan", "10.6.0.0/24")}
		for i := range containers {
			glyphs = append(glyphs, applytest.Container(fmt.Sprint("web", i), "app:2", "networks", []any{"lan"}))
		}
		if _, _, err := h.Planned(applytest.ScrollOf(applytest.LeafOf("one", glyphs...)), "run"); err != nil {
			t.Fatal(err)
		}
		for question, times := range asked {
			if times > 1 {
				t.Errorf("it is started %d times: %s", times, question)
			}
		}
		return len(asked)
	}
	if one, many := asks(1), asks(8); many > one {
		t.Errorf("%d programs are started for eight containers, and %d for one", many, one)
	}
}
