package laws

import (
	"context"
	"os"
	"strings"
	"time"

	"pgregory.net/rapid"
)

// checkRepairKeepsTheOriginal applies a glyph, changes its resource by hand, repairs it, and removes the glyph. The host
// must be as it was found, and the text that was written by hand must be in a backup.
func checkRepairKeepsTheOriginal(b *Bench) {
	was := b.Print()
	a := &audit{Bench: b, journal: listingStore{Store: b.Store}}
	turn := b.Turn(nil, false)
	b.Must(a.enact(turn))
	var displaced []string
	for range rapid.IntRange(1, 2).Draw(b.T, "repairs") {
		displaced = append(displaced, b.subject.Drift(b))
		b.World.Forget()
		b.World.Host.ForgetNames()
		if turn = b.Turn(turn.Step.After, false); turn.Step == nil {
			b.Skip("the glyph allows this change")
		}
		b.Must(a.enact(turn))
	}
	b.Must(a.enact(b.Turn(turn.Step.After, true)))
	b.World.Forget()
	b.sweep()
	b.Same("the undo after a repair did not give the host back", was)
	backups := ""
	for _, k := range a.journal.listed {
		backups += unpacked(b.Store[k.Blob]) + string(k.Node)
	}
	for _, text := range displaced {
		if !strings.Contains(backups, text) {
			b.Fatalf("%q was written by hand, and is in no backup", text)
		}
	}
}

// OneOf draws one of the named changes, for a Subject's Drift.
func (b *Bench) OneOf(changes ...string) string {
	return rapid.SampledFrom(changes).Draw(b.T, "by hand")
}

// RunByHand runs a simulated program, as an administrator might.
func (b *Bench) RunByHand(argv ...string) {
	_, err := b.World.Host.Query(context.Background(), time.Minute, argv...)
	b.Must(err)
}

// EditByHand replaces the first occurrence of a text in a file. It skips the case if the file does not have that text.
func (b *Bench) EditByHand(file, old, with string) {
	data, err := os.ReadFile(b.Root + file)
	if os.IsNotExist(err) || (err == nil && !strings.Contains(string(data), old)) {
		b.Skipf("%s does not have %q", file, old)
	}
	b.Must(err)
	b.Must(os.WriteFile(b.Root+file, []byte(strings.Replace(string(data), old, with, 1)), 0o644))
}
