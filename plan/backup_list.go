package plan

import (
	"encoding/json"
	"fmt"
	"unicode/utf8"

	"golem/reconcilers/port"
	"golem/state"
)

// A KeptRow describes one backup of a file that golem overwrote or deleted.
type KeptRow struct {
	ID        int64           `json:"id"`
	At        string          `json:"at"`
	Path      string          `json:"path"`
	PathB64   []byte          `json:"path_b64,omitempty"`
	Size      int64           `json:"size"`
	SHA256    string          `json:"sha256"`
	Reason    string          `json:"reason"`
	Node      json.RawMessage `json:"node"`
	Sensitive bool            `json:"sensitive"` // if true, Size and SHA256 are left empty
}

// KeptRows converts backups for display, hiding the size and hash of sensitive ones.
func KeptRows(all []*state.Kept) []KeptRow {
	rows := make([]KeptRow, 0, len(all))
	for _, k := range all {
		r := KeptRow{ID: k.ID, At: formatTimestamp(k.At), Path: validUTF8(k.Path), Size: k.Size, SHA256: k.Blob, Reason: k.Reason}
		if r.Node, r.Sensitive = port.KeptShown(k); r.Sensitive {
			r.Size, r.SHA256 = 0, ""
		}
		if !utf8.ValidString(k.Path) {
			r.PathB64 = []byte(k.Path)
		}
		rows = append(rows, r)
	}
	return rows
}

// KeptTable shows a list of backups.
func KeptTable(out *Printer, rows []KeptRow) error {
	var cells [][]string
	for _, r := range rows {
		size := fmt.Sprint(r.Size)
		if r.Sensitive {
			size = secretPlaceholder
		}
		cells = append(cells, []string{fmt.Sprint(r.ID), r.At, size, Printable(r.Path), Printable(r.Reason)})
	}
	return out.Table([]string{"ID", "TIME", "BYTES", "PATH", "WHY"}, cells, "There are no backups.")
}
