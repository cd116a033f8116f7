package reconcilers_test

import (
	"fmt"
	"strings"
	"testing"

	"golem/reconcilers/port"
	"golem/scrolls"
)

// decisions has each decision that a kind must make, with the text to write into its port.Traits.
var decisions = []struct {
	question string
	isMade   func(*port.Traits) bool
	write    string
}{
	{
		"what it does in a file tree, and before the boot",
		func(t *port.Traits) bool { return t.Boot.Tree != port.Unstated && t.Boot.NotBooted != port.Unstated },
		"Boot: port.BootRule{Tree: port.Works, NotBooted: port.Works}, // or WritesFiles, StartsLater, Follows, Waits, Refuses",
	},
	{
		"which of its glyphs start a unit after the boot",
		func(t *port.Traits) bool {
			return t.Boot.Starts != nil || (t.Boot.Tree != port.StartsLater && t.Boot.NotBooted != port.StartsLater)
		},
		"Boot: port.BootRule{…, Starts: func(g *scrolls.Glyph) bool { … }},",
	},
	{
		"whose bytes its files hold",
		func(t *port.Traits) bool { return t.Claims.IsStated() },
		`Claims: port.Claims{Writes: Kind.Writes}, // or Resource, Files, None: "the reason"`,
	},
	{
		"how it changes the path in its key",
		func(t *port.Traits) bool { return t.Path.Change != 0 },
		"Path: port.PathTraits{Change: port.NoPath}, // or WritesFile, WritesLink, EditsFile, WritesTree, ChangesOtherwise",
	},
	{
		"whether golem test can apply it in a container",
		func(t *port.Traits) bool { return t.InTest != 0 },
		"InTest: port.AppliesInTest, // or MayUseContainers, NeedsKernel, NeedsEngine, RunsContainers",
	},
}

// missingDecisions returns a message for each decision that a kind lacks.
func missingDecisions(kind *port.Kind, own *port.Traits) (messages []string) {
	folder, _, _ := strings.Cut(folderOf(kind.Kind), "/edit") // package file declares the edits
	file := "reconcilers/" + folder + "/traits.go"
	for _, d := range decisions {
		if !d.isMade(own) {
			messages = append(messages, fmt.Sprintf("the kind %q does not say %s. In its Traits in %s, write:\n\t%s", kind.Name, d.question, file, d.write))
		}
	}
	return messages
}

func TestEveryKindHasMadeEachDecision(t *testing.T) {
	for _, kind := range port.Kinds() {
		own := port.TraitsOf(kind.Name)
		for _, message := range missingDecisions(kind, own) {
			t.Error(message)
		}
		refusesTree := port.TypeOf(kind.Sort).WhyNoTree != ""
		if own.Boot.Tree != port.Unstated && refusesTree != (own.Boot.Tree == port.Refuses) {
			t.Errorf("the kind %q must have both Boot.Tree: port.Refuses and WhyNoTree, or neither", kind.Name)
		}
	}
}

func TestAMissingDecisionIsNamedWithItsTextAndItsFile(t *testing.T) {
	kind := port.KindOf("hostname")
	for want, omit := range map[string]func(*port.Traits){
		"Boot: port.BootRule{Tree:": func(own *port.Traits) { own.Boot.NotBooted = port.Unstated },
		"Starts: func(":             func(own *port.Traits) { own.Boot.NotBooted = port.StartsLater },
		"Claims: port.Claims{":      func(own *port.Traits) { own.Claims = port.Claims{} },
		"Path: port.PathTraits{":    func(own *port.Traits) { own.Path = port.PathTraits{} },
		"InTest: port.":             func(own *port.Traits) { own.InTest = 0 },
	} {
		own := *port.TraitsOf(kind.Name)
		omit(&own)
		got := missingDecisions(kind, &own)
		if len(got) != 1 || !strings.Contains(got[0], want) || !strings.Contains(got[0], "reconcilers/kinds/hostname/traits.go") {
			t.Errorf("got %q, want one message with %q and the file", got, want)
		}
	}
}

// The journal stores a project's trigger, which takes its patterns from the other kinds' traits.
func TestAProjectsTriggerIsThatOfEarlierReleases(t *testing.T) {
	project := &scrolls.Glyph{Kind: "compose", Attrs: scrolls.Attrs{"name": "app", "dir": "/srv"}}
	const want = "file:/srv/** link:/srv/** line:/srv/** region:/srv/** entry:/srv/** archive:/srv/** git:/srv/**"
	if got := strings.Join(port.TriggersOf(project)[0].On, " "); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
