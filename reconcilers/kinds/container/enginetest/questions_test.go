package enginetest

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"golem/reconcilers/testkit/applytest"
	"golem/scrolls"
)

// TestARunMakesNoUnnecessaryEngineCalls has the commands of whole runs: each costs a user 60 ms. With nothing to do there are
// two, however many containers and networks there are.
func TestARunMakesNoUnnecessaryEngineCalls(t *testing.T) {
	for _, engine := range []string{"podman", "docker"} {
		t.Run(engine, func(t *testing.T) {
			h := applytest.NewPodHost(t)
			pods := func(n int, image string) *scrolls.Scroll {
				leaf := applytest.LeafOf("pods")
				for i := range n {
					lan := fmt.Sprint("lan", i)
					leaf.Glyphs = append(leaf.Glyphs, applytest.Network(lan, fmt.Sprintf("10.6.%d.0/24", i), "engine", engine),
						applytest.Container(fmt.Sprint("web", i), image, "engine", engine, "networks", []any{lan}, "restart", "always"))
				}
				return applytest.ScrollOf(leaf)
			}
			for _, run := range []struct {
				does   string
				scroll *scrolls.Scroll
				wants  string
			}{
				{"create", pods(1, "app:1"), "ps, network ls, network inspect, image inspect, version; network inspect, network create; " +
					"ps, image inspect, network inspect, create, start, inspect, inspect"},
				{"nothing", pods(1, "app:1"), "inspect, network inspect"},
				{"replace", pods(1, "app:2"), "inspect, network inspect, image inspect, volume inspect, version; " + // only app:1 has a VOLUME
					"inspect, image inspect, volume inspect, network inspect, stop, rename, volume inspect, image inspect, create, start, " +
					"inspect, inspect, images, tag, rm, ps, volume inspect, volume rm"},
				{"remove", nil, "inspect, network inspect, ps; inspect, stop, rm, inspect, version; image inspect, image inspect, rmi; " +
					"network inspect, ps, network rm, network inspect"},
				{"create several", pods(4, "app:1"), ""},
				{"nothing with several", pods(4, "app:1"), "inspect, network inspect"},
			} {
				commands, _ := h.CommandsOf(t, run.scroll)
				var verbs []string
				for _, command := range commands {
					words := strings.Fields(command)
					if words[0] != engine {
						continue
					}
					verb := words[1]
					if slices.Contains([]string{"network", "image", "volume"}, verb) {
						verb += " " + words[2]
					}
					verbs = append(verbs, verb)
				}
				if got := strings.Join(verbs, ", "); run.wants != "" && got != strings.ReplaceAll(run.wants, ";", ",") {
					t.Errorf("to %s, %s is asked\n%s\nand not\n%s", run.does, engine, got, run.wants)
				}
			}
		})
	}
}
