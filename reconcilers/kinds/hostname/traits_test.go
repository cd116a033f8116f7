package hostname

import (
	"testing"

	"golem/reconcilers/port"
)

// This test's program links neither package reconcilers nor another kind.
func TestAProgramThatImportsOneKindHasItsTraits(t *testing.T) {
	if own := port.TraitsOf(Kind.Name); own.Kind != &Kind || own.Boot.NotBooted != port.WritesFiles {
		t.Errorf("the traits are %+v", own)
	}
}
