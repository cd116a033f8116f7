package help

import (
	"strings"
	"testing"

	"golem/scrolls"
)

// TestEveryTopicLeadsToItsPlaceInTheManual fails for a renamed heading, and for a topic that shares its word with a kind or a function.
func TestEveryTopicLeadsToItsPlaceInTheManual(t *testing.T) {
	for word, topic := range topics() {
		text, err := Explain(word)
		if err != nil {
			t.Fatal(err)
		}
		if !strings.HasPrefix(text, "# "+topic.title) || strings.Count(text, "\n") < 10 || strings.Contains(text, "<!--") {
			t.Errorf("golem explain %s says\n%s", word, text)
		}
		if whole := topics()[topic.page]; topic.isSection && (whole.page != topic.page || whole.isSection) {
			t.Errorf("golem explain %s does not print the page of %s", topic.page, word)
		}
		if scrolls.ExplainFunction(word) != "" {
			t.Errorf("the topic %s hides a function", word)
		}
	}
}

func TestExplainCoversFleetTerms(t *testing.T) {
	for word, want := range map[string]string{
		"reboot": "--reboot", "upgrade": "golem upgrade", "firewall": "golem add firewall", "certificate": "golem add certificate", "hosts": "`host.groups`",
		"serial": "--batch", "run_once": "when = host.name", "delegate_to": "`before` and `after`",
		"drain": "GOLEM_HOST", "scan": "--scan --out", "rollback": "golem rollback", "notify": "reload_on",
		"backup": "golem add restic", "restore": "take_over",
	} {
		if text, err := Explain(word); err != nil || !strings.Contains(text, want) {
			t.Errorf("golem explain %s lacks %q: %v\n%s", word, want, err, text)
		}
	}
}
