package apply

import (
	"encoding/json"
	"fmt"

	"golem/state"
)

type metaReader interface {
	Meta(name string) (string, error)
}

// readMeta decodes a named JSON value of the journal. If there is none, value stays as it is.
func readMeta(j metaReader, name string, value any) error {
	text, err := j.Meta(name)
	if err == nil && text != "" {
		err = json.Unmarshal([]byte(text), value)
	}
	if err != nil {
		return fmt.Errorf("read the journal's %s: %w", name, err)
	}
	return nil
}

// writeMeta stores a named value as JSON.
func writeMeta(tx *state.Tx, name string, value any) error {
	text, err := json.Marshal(value)
	if err != nil {
		return fmt.Errorf("journal %s: %w", name, err)
	}
	return tx.SetMeta(name, string(text))
}
