package runs

import (
	"strings"
	"testing"

	"golem/e2e/internal/machine"
	"golem/e2e/internal/samples"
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
	t.Parallel()
	m := machine.BootPodman(t)
	samples.SetUp(m, samples.All(t)...)
	found := m.Print()
	samples.Check(m, samples.All(t, samples.NeedsHost, samples.NeedsPodman))
	samples.Check(m, samples.All(t, samples.NeedsTree), samples.TreeArgs...)
	m.Same("after destroy", found)
}
