package manual

import (
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
	"golem/e2e/steady"
)

func TestTheREADMEsPictureIsWhatGolemPrints(t *testing.T) {
	steady.Site.Only(t, "it needs tmux and Python's Rich")
	const picture, columns = "../../docs/pictures/rollback.svg", "96"
	m := machine.ServerHost(t)
	m.Write("/root/web.hcl", harness.Snippet(t, harness.ReadPage(t, "../../README.md"), "scroll"))
	m.Golem(0, "apply", "--auto-approve", "/root/web.hcl")
	m.Must("sed", "-i", "s/Hello from/Welcome to/", "/root/web.hcl")
	var recording strings.Builder
	for _, command := range []string{"golem apply web.hcl", "golem rollback"} {
		recording.WriteString("\x1b[1;36m# " + command + "\x1b[0m\n")
		recording.WriteString(m.Paste("stty cols "+columns+"; unset NO_COLOR; "+command, "TERM=xterm", "LANG=C.UTF-8") + "\n")
	}
	harness.Says(t, m.Page(8080), "<h1>Hello from ")

	draw := exec.Command("../../.ci/site/screenshot", columns)
	draw.Stdin, draw.Stderr = strings.NewReader(recording.String()), os.Stderr
	drawn, err := draw.Output()
	m.Check(err)
	if *updateDocs {
		m.Check(os.WriteFile(picture, drawn, 0o644))
	}
	if have, want := wordsOfPicture(harness.ReadPage(t, picture)), wordsOfPicture(string(drawn)); have != want {
		t.Errorf("make pictures draws it anew; the picture has:\n%s\ngolem prints:\n%s", have, want)
	}
}

// wordsOfPicture returns an SVG's text without numbers and durations, which differ from run to run.
func wordsOfPicture(svg string) string {
	const markup, numbers = `(?s)<style>.*</style>|<[^>]*>|&#160;`, `(in&#160;)?\d[\d.]*(m?s)?`
	return strings.Join(strings.Fields(regexp.MustCompile(markup+"|"+numbers).ReplaceAllString(svg, " ")), " ")
}
