package reconcilers_test

import (
	"fmt"
	"strings"
	"testing"

	"golem/reconcilers"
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
		"Boot: boot.Rule{Tree: boot.Works, NotBooted: boot.Works}, // or WritesFiles, StartsLater, Follows, Waits, Refuses",
	},
	{
		"which of its glyphs start a unit after the boot",
		func(t *port.Traits) bool {
			return t.Boot.Starts != nil || (t.Boot.Tree != port.StartsLater && t.Boot.NotBooted != port.StartsLater)
		},
		"Boot: boot.Rule{…, Starts: func(g *scrolls.Glyph) bool { … }},",
	},
	{
		"whose bytes its files hold",
		func(t *port.Traits) bool { return t.Claims.IsStated() },
		`Claims: traits.Claims{Writes: Kind.Writes}, // or Resource, Files, None: "the reason"`,
	},
	{
		"how it changes the path in its key",
		func(t *port.Traits) bool { return t.Path.Change != 0 },
		"Path: traits.Path{Change: traits.NoPath}, // or WritesFile, WritesLink, EditsFile, WritesTree, ChangesOtherwise",
	},
	{
		"whether golem test can apply it in a container",
		func(t *port.Traits) bool { return t.InTest != 0 },
		"InTest: traits.AppliesInTest, // or MayUseContainers, NeedsKernel, NeedsEngine, RunsContainers",
	},
}

// missingDecisions returns a message for each decision that a kind lacks.
func missingDecisions(kind *port.Kind, own *port.Traits) (messages []string) {
	folder, _, _ := strings.Cut(folderOf(kind.Kind), "/internal/edit") // package paths declares the edits
	file := "reconcilers/" + folder + "/traits.go"
	if own.Kind == nil {
		messages = append(messages, fmt.Sprintf(
			"the kind %q has no traits. In %s, write:\n\tvar _ = traits.Declare(traits.Traits{Kind: &Kind})", kind.Name, file))
	}
	for _, d := range decisions {
		if !d.isMade(own) {
			messages = append(messages, fmt.Sprintf("the kind %q does not say %s. In its Traits in %s, write:\n\t%s", kind.Name, d.question, file, d.write))
		}
	}
	return messages
}

func TestEveryKindHasMadeEachDecision(t *testing.T) {
	for _, kind := range reconcilers.All {
		own := port.TraitsOf(kind.Name)
		for _, message := range missingDecisions(kind, own) {
			t.Error(message)
		}
		refuser, ok := reconcilers.Reconcilers[kind.Sort].(port.TreeRefuser)
		refusesTree := ok && refuser.WhyNoTree() != ""
		if own.Boot.Tree != port.Unstated && refusesTree != (own.Boot.Tree == port.Refuses) {
			t.Errorf("the kind %q must have both Boot.Tree: boot.Refuses and a text from WhyNoTree, or neither", kind.Name)
		}
	}
}

func TestAMissingDecisionIsNamedWithItsTextAndItsFile(t *testing.T) {
	kind := reconcilers.KindOf("hostname")
	for want, omit := range map[string]func(*port.Traits){
		"var _ = traits.Declare(": func(own *port.Traits) { own.Kind = nil },
		"Boot: boot.Rule{Tree:":   func(own *port.Traits) { own.Boot.NotBooted = port.Unstated },
		"Starts: func(":           func(own *port.Traits) { own.Boot.NotBooted = port.StartsLater },
		"Claims: traits.Claims{":  func(own *port.Traits) { own.Claims = port.Claims{} },
		"Path: traits.Path{":      func(own *port.Traits) { own.Path = port.PathTraits{} },
		"InTest: traits.":         func(own *port.Traits) { own.InTest = 0 },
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
	if got := strings.Join(reconcilers.Triggers(project)[0].On, " "); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
