package suite

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"golem/reconcilers/internal/claims"
)

// checkClaims fails if a step changes files, and its kind has not stated whose bytes they are. It also fails if the kind's
// claims lack a file that port.Kind.Writes names.
func checkClaims(b *Bench) error {
	a := &audit{Bench: b}
	before, turn := a.files(), b.Turn(nil, false)
	b.Enact(turn)
	after := a.files()
	if maps.Equal(before, after) {
		return nil
	}
	if !claims.IsStated(b.Kind.Name) {
		return fmt.Errorf("the kind %q writes files, but states no claims: call claims.Register, as hostname/claims.go does", b.Kind.Name)
	}
	claimed := claims.Set{}
	if err := claimed.AddRecord(context.Background(), b.World.Host, turn.Step.After); err != nil || b.Kind.Writes == nil {
		return err
	}
	for file, text := range after {
		if text != before[file] && slices.Contains(b.Kind.Writes(b.Glyph), file) && !claimed[file].Content {
			return fmt.Errorf("%s writes %s whole, but does not claim its content", b.Glyph.Key, file)
		}
	}
	return nil
}
