package hostname

import (
	"testing"

	"golem/internal/boot"
	"golem/internal/traits"
)

// This test's program links neither package reconcilers nor another kind.
func TestAProgramThatImportsOneKindHasItsTraits(t *testing.T) {
	if own := traits.Of(Kind.Name); own.Kind != &Kind || own.Boot.NotBooted != boot.WritesFiles {
		t.Errorf("the traits are %+v", own)
	}
}
