package runs

import (
	"os"
	"strings"
	"testing"

	"golem/e2e/internal/machine"
	"golem/e2e/internal/samples"
	"golem/e2e/steady"
)

func TestEveryKindHasASample(t *testing.T) {
	t.Parallel()
	for _, s := range samples.All(t) {
		if !strings.HasPrefix(s.Text, s.Kind+" ") || s.Glyph(1) == s.Glyph(2) || s.Drift == "" {
			t.Errorf("the sample %s needs a %s block, two versions and a drift", s.Name, s.Kind)
		}
	}
}

// TestSamplesDoWhatTheirTableSays checks the table itself: the paths exist, version 2 is a change, the drift needs a
// repair, and destroy restores the host.
func TestSamplesDoWhatTheirTableSays(t *testing.T) {
	if os.Getenv("GOLEM_SAMPLES") == "" {
		steady.OneShard(t, "the laws run the samples, and GOLEM_SAMPLES=1 checks their table")
	}
	t.Parallel()
	m := machine.BootPodman(t)
	samples.SetUp(m, samples.All(t)...)
	found := m.Print()
	samples.Check(m, samples.All(t, samples.NeedsHost, samples.NeedsPodman))
	samples.Check(m, samples.All(t, samples.NeedsTree), samples.TreeArgs...)
	m.Same("after destroy", found)
}
