package enginetest

import (
	"testing"

	"golem/reconcilers"
	"golem/reconcilers/internal/claims"
)

func TestEveryKindHasStatedItsClaims(t *testing.T) {
	for _, kind := range reconcilers.All {
		if !claims.IsStated(kind.Name) {
			t.Errorf("the kind %q has stated no claims: see CONTRIBUTING.md", kind.Name)
		}
	}
}
