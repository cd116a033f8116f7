package suite

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"golem/internal/traits"
	"golem/reconcilers/internal/claims"
)

// checkClaims fails if a step writes a file that port.Kind.Writes names, and the kind's claims lack that file. It skips a kind
// without claims, which fails in reconcilers/traits_test.go.
func checkClaims(b *Bench) error {
	if !traits.Of(b.Kind.Name).Claims.IsStated() {
		b.Logf("the law does not apply: the kind %s has no claims in its traits", b.Kind.Name)
		return nil
	}
	a := &audit{Bench: b}
	before, turn := a.files(), b.Turn(nil, false)
	b.Enact(turn)
	after := a.files()
	if maps.Equal(before, after) {
		return nil
	}
	claimed := claims.Set{}
	if err := claims.AddRecord(context.Background(), claimed, b.World.Host, turn.Step.After); err != nil || b.Kind.Writes == nil {
		return err
	}
	for file, text := range after {
		if text != before[file] && slices.Contains(b.Kind.Writes(b.Glyph), file) && !claimed[file].Content {
			return fmt.Errorf("%s writes %s whole, but does not claim its content: set Claims.Writes in the kind's traits.go", b.Glyph.Key, file)
		}
	}
	return nil
}
