package statuscmd

import (
	"io"
	"strings"

	"golem/apply"
	"golem/plan"
)

// maxChatRunes keeps a message below the limits of Slack and Mattermost, which split or refuse one of 4,000 characters.
const maxChatRunes = 3500

// writeChatMessage writes the table of runs as a message for an incoming web hook. The table is a block of code, so that
// its columns line up, and no log line in it counts as markup.
func writeChatMessage(w io.Writer, runs []apply.HostRun) error {
	var table strings.Builder
	if err := apply.HostTable(plan.NewPrinter(&table, plan.Style{}), runs); err != nil {
		return err
	}
	text := []rune(strings.NewReplacer("```", "'''", "<!", "< !", "<@", "< @").Replace(table.String())) // Slack finds mentions in code, too
	if len(text) > maxChatRunes {
		const kept = 200 // the verdict is at the end
		text = []rune(string(text[:maxChatRunes-kept]) + "\n…\n" + string(text[len(text)-kept:]))
	}
	return plan.WriteJSONLine(w, map[string]string{"text": "golem\n```\n" + string(text) + "```"})
}
