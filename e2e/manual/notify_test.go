package manual

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/steady"
)

// The mock has Slack's rule for an incoming web hook: JSON with a field "text".
func TestThePagesRecipeForChatDeliversATestMessage(t *testing.T) {
	t.Parallel()
	steady.NeedPrograms(t, "curl")
	heard := make(chan string, 1)
	chat := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var message struct{ Text string }
		err := json.NewDecoder(r.Body).Decode(&message)
		if isJSON := r.Header.Get("Content-Type") == "application/json"; err != nil || !isJSON || message.Text == "" || r.URL.Path != "/right" {
			w.WriteHeader(http.StatusBadRequest)
			return
		}
		heard <- message.Text
	}))
	defer chat.Close()
	b := harness.NewBox(t)
	bin, _ := harness.Binary()
	c := harness.Call{Dir: b.Dir, Env: []string{"PATH=" + filepath.Dir(bin) + ":" + os.Getenv("PATH")}}
	b.Write("tree/etc/hostname", "web1\n")
	harness.Says(t, c.Must(t, 1, "--root", "tree", "notify").Stderr, "has no on_failure")

	recipe := harness.Snippet(t, harness.ReadPage(t, "../../docs/running.md"), "chat")
	b.Write("tree/etc/golem/golem.hcl", strings.ReplaceAll(recipe, "/etc/golem", b.Dir))
	b.Write("chat.curl", "url = "+chat.URL+"/wrong\n")
	harness.Says(t, c.Must(t, 1, "--root", "tree", "notify").Stderr, "400")
	b.Write("chat.curl", "url = "+chat.URL+"/right\n")
	harness.Says(t, c.Must(t, 0, "--root", "tree", "notify").Stdout, "Check that it has arrived.")
	harness.SaysAll(t, <-heard, "web1: this is a test from golem notify", "Not done: 1 of 1 host. ```")
}

func TestAChatMessageIsShortAndMentionsNobody(t *testing.T) {
	t.Parallel()
	report := `{"type":"error","host":"web1","message":"<!channel> ` + "```" + strings.Repeat(" ü", 9000) + `"}`
	var message struct{ Text string }
	harness.NoError(t, json.Unmarshal([]byte(harness.Call{Stdin: report}.Must(t, 3, "report", "--chat", "-").Stdout), &message))
	if text := message.Text; len([]rune(text)) >= 4000 || strings.Contains(text, "<!") || strings.Count(text, "```") != 2 || !strings.Contains(text, "Not done") {
		t.Error(text)
	}
}
