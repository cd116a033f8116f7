package state

import (
	"fmt"

	"golem/scrolls"
)

// An Output is the end of the text that one run of a command glyph printed, with the secrets masked.
type Output struct {
	Leaf        string      `json:"leaf"`
	Key         scrolls.Key `json:"key"`
	Description string      `json:"description,omitempty"`
	Command     string      `json:"command"` // a short form of the command line
	Failed      bool        `json:"failed"`
	Truncated   bool        `json:"truncated"` // Text lacks the beginning
	Text        string      `json:"text"`
}

// roomForOutputs is enough disk space for the outputs of one transaction.
const roomForOutputs = 2 << 20

// outputsOfRun is the condition for the rows of one run. Its arguments come from outputBounds.
const outputsOfRun = "name > ? AND name < ?"

func outputBounds(run int64) (prefix, end string) {
	return fmt.Sprint(outputRowPrefix, run, ":"), fmt.Sprint(outputRowPrefix, run, ";")
}

// AddOutput stores an output after the earlier ones of a run. On a nearly full disk it drops the text, because the
// run's own records need that room.
func (tx *Tx) AddOutput(run int64, o Output) error {
	if err := tx.j.blobs.checkFreeSpace(roomForOutputs); err != nil {
		o.Text, o.Truncated = fmt.Sprintf("(golem did not keep this output: %s)\n", err), false
	}
	prefix, end := outputBounds(run)
	var earlier int
	if _, err := tx.c.queryRow([]any{&earlier}, "SELECT count(*) FROM meta WHERE "+outputsOfRun, prefix, end); err != nil {
		return err
	}
	return Row{fmt.Sprintf("%s%09d", prefix, earlier)}.Store(tx, o)
}

// OutputsOf returns the outputs of a run, oldest first.
func (s *store) OutputsOf(run int64) ([]Output, error) {
	return read(s, func(c *conn) ([]Output, error) {
		all := []Output{}
		prefix, end := outputBounds(run)
		err := eachJSON(c, "a command's output", func(o Output) { all = append(all, o) },
			"SELECT value FROM meta WHERE "+outputsOfRun+" ORDER BY name", prefix, end)
		return all, err
	})
}
