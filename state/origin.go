package state

import (
	"encoding/json"
	"fmt"
)

// originMeta begins the name under which the meta table has a run's Origin. It is no column of runs: a new schema
// would lock out the older golem that a host's timer may run.
const originMeta = "origin:"

// originColumn selects the Origin of the run r.
const originColumn = `coalesce((SELECT value FROM meta WHERE name = '` + originMeta + `' || r.id), '')`

// noteOrigin journals the Origin of a run that has its id.
func (tx *Tx) noteOrigin(run *Run) error {
	if run.Origin == (Origin{}) {
		return nil
	}
	text, err := json.Marshal(run.Origin)
	if err != nil {
		return err
	}
	return tx.SetMeta(fmt.Sprint(originMeta, run.ID), string(text))
}

// An originField scans originColumn.
type originField struct{ *Origin }

// Scan implements sql.Scanner.
func (f originField) Scan(value any) error {
	if text, _ := value.(string); text != "" {
		return json.Unmarshal([]byte(text), f.Origin)
	}
	return nil
}
