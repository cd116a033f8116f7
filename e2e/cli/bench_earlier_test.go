package cli

import (
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"golem/e2e/internal/machine"
)

// withoutSharing is the last golem in which a key stands in one leaf.
const withoutSharing = "36825164"

// BenchmarkUnsharedBesideEarlier runs a hundred leaves that share no key, in turn with that golem and with today's. It reports the
// ratios of the medians of their processor time. Their plans must be the same.
func BenchmarkUnsharedBesideEarlier(b *testing.B) {
	earlier := machine.ReleasedGolem(b, withoutSharing)
	var scroll strings.Builder
	for leaf := range 100 {
		fmt.Fprintf(&scroll, "scroll \"l%d\" {\ndirectory \"/data/d%[1]d\" {}\n", leaf)
		for i := range 9 {
			fmt.Fprintf(&scroll, "file \"/data/d%d/f%d\" { content = %q }\n", leaf, i, content(i))
		}
		scroll.WriteString("}\n")
	}
	runs := [][]string{{"apply", "--auto-approve"}, {"plan", "--no-cache"}, {"destroy", "--auto-approve"}}
	took := map[string][]float64{}
	for b.Loop() {
		plans := map[string]string{}
		for _, name := range []string{"earlier", "today"} {
			x := newBenched(b, 0, scroll.String())
			if name == "earlier" {
				x.bin = earlier
			}
			plans[name] = x.plan()
			for _, args := range runs {
				x.golem(append(args, x.dir+"/scroll")...)
				took[name+args[0]] = append(took[name+args[0]], x.used.Seconds())
			}
			x.must(os.RemoveAll(x.dir))
		}
		if plans["earlier"] != plans["today"] {
			b.Fatalf("the plan was\n%s\nand is\n%s", plans["earlier"], plans["today"])
		}
	}
	median := func(name string) float64 { return slices.Sorted(slices.Values(took[name]))[len(took[name])/2] }
	for _, args := range runs {
		b.ReportMetric(median("today"+args[0])/median("earlier"+args[0]), args[0]+"/earlier")
	}
}

// plan returns the text of the scroll's plan.
func (x *benched) plan() string {
	out, err := exec.Command(x.bin, "plan", "--root", x.root, "--state", x.dir+"/journal/planroom.db", x.dir+"/scroll").Output()
	x.must(err)
	return string(out)
}
