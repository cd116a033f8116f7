package laws

import (
	"context"
	"fmt"
	"os"
	"path"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/port/claims"
	"golem/state"
)

// checkClaims fails if a step changes a path of its own, and the kind's claims lack that change. A kind's own paths are those of
// port.Kind.Writes, and its resource with all files beneath. The law skips a kind without claims, which fails in
// reconcilers/traits_test.go.
func checkClaims(b *Bench) error {
	if !port.TraitsOf(b.Kind.Name).Claims.IsStated() {
		b.Logf("the law does not apply: the kind %s has no claims in its traits", b.Kind.Name)
		return nil
	}
	a := &audit{Bench: b}
	before, turn := a.files(), b.Turn(nil, false)
	existed := b.hasPath(turn.Resource)
	b.Enact(turn)
	claimed := claims.Set{}
	if err := claims.AddRecord(context.Background(), claimed, b.World.Host, turn.Step.After); err != nil {
		return err
	}
	lacks := func(verb, file, claim string) error {
		return fmt.Errorf("%s %s %s, but does not claim %s: set Claims in the kind's traits.go", b.Glyph.Key, verb, file, claim)
	}
	var whole []string
	if b.Kind.Writes != nil {
		whole = b.Kind.Writes(b.Glyph)
	}
	after := a.files()
	for file, text := range after {
		old, wasThere := before[file]
		isInTree := host.Beneath(file, turn.Resource) && !strings.Contains(file, "/.git/") // git keeps that folder itself
		switch c := claimed[file]; {
		case wasThere && text == old:
		case (isInTree || slices.Contains(whole, file)) && !c.Content:
			return lacks("writes", file, "its content")
		case file != turn.Resource, c.Content:
		case wasThere && !c.Lines:
			return lacks("changes", file, "its content or its lines")
		case text != "" && b.dropsAForeignLine(turn.Step.After, text):
			return lacks("keeps other lines out of", file, "its content")
		}
	}
	if port.TraitsOf(b.Kind.Name).Claims.Resource == nil {
		return nil
	}
	_, isFile := after[turn.Resource]
	c, exists := claimed[turn.Resource], b.hasPath(turn.Resource)
	mayCreate := c.Exists || (isFile && c.Lines)
	switch {
	case exists && !existed && !mayCreate:
		return lacks("creates", turn.Resource, "that it exists")
	case existed && !exists && !c.Absent:
		return lacks("removes", turn.Resource, "that it is absent")
	}
	return nil
}

func (b *Bench) hasPath(file string) bool {
	_, err := os.Lstat(b.Root + file)
	return path.IsAbs(file) && err == nil
}

// dropsAForeignLine adds an empty line to the file that is a record's resource, and reports whether a repair restores text.
func (b *Bench) dropsAForeignLine(r *state.Record, text string) bool {
	b.Must(os.WriteFile(b.Root+r.Resource, []byte(text+"\n\n"), 0o600))
	repair := b.Turn(r, false)
	if repair.Step == nil {
		return false
	}
	b.Enact(repair)
	now, err := os.ReadFile(b.Root + r.Resource)
	b.Must(err)
	return string(now) == text
}
