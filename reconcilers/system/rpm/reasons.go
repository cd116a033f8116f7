package rpm

import (
	"context"
	"database/sql"
	"errors"
	"io"
	"io/fs"
	"net/url"
	"os"
	"path"
	"path/filepath"

	_ "modernc.org/sqlite" // the driver

	"golem/reconcilers/host"
	"golem/reconcilers/port"
)

// dnf's reasons for an installation. It removes an unneeded package unless the reason is User, Group or Unknown.
const (
	Unknown        = "unknown"
	Dependency     = "dependency"
	User           = "user"
	Clean          = "clean"
	WeakDependency = "weak-dependency"
	Group          = "group"
)

// ReasonCodes has the reasons by their numbers in dnf's history.
var ReasonCodes = []string{Unknown, Dependency, User, Clean, WeakDependency, Group}

// HistoryFile is dnf 4's record of its transactions.
const HistoryFile = "/var/lib/dnf/history.sqlite"

// reasonsQuery follows libdnf's RPMItem::resolveTransactionItemReason: the last entry of a finished transaction counts,
// except for the versions that it replaced. The action 8 is a removal.
const reasonsQuery = `SELECT i.name || '.' || i.arch, CASE ti.action WHEN 8 THEN 0 ELSE ti.reason END
	FROM trans_item ti JOIN trans t ON ti.trans_id = t.id JOIN rpm i USING (item_id)
	WHERE t.state = 1 AND ti.action NOT IN (3, 5, 7, 10) ORDER BY ti.trans_id, ti.action != 8, ti.id`

// Reasons returns dnf's reason for each NAME.ARCH that its history knows. It starts no program.
//
// It reads a copy, because SQLite writes beside a database that it reads, which a user may not, and a plan must not.
func Reasons(ctx context.Context, w *port.World) (_ map[string]string, err error) {
	at, err := w.Resolve(HistoryFile, true)
	if err != nil {
		return nil, err
	}
	if n, err := w.Lstat(at.Real); err != nil || n.Type != host.File || n.Size == 0 {
		return nil, err
	}
	dir, err := w.Host.ScratchDir("history")
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	for _, file := range []string{at.Real, at.Real + "-wal"} {
		if err := copyOut(w.Host, file, dir); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, host.Wrap(err, "read", file)
		}
	}
	reasons, err := queryReasons(ctx, filepath.Join(dir, path.Base(at.Real)))
	return reasons, host.Wrap(err, "read", HistoryFile)
}

func copyOut(h *host.Host, file, dir string) error {
	from, err := h.OpenAt(file)
	if err != nil {
		return err
	}
	defer from.Close()
	to, err := os.Create(filepath.Join(dir, path.Base(file)))
	if err != nil {
		return err
	}
	_, err = io.Copy(to, from)
	return errors.Join(err, to.Close())
}

func queryReasons(ctx context.Context, file string) (map[string]string, error) {
	db, err := sql.Open("sqlite", "file:"+(&url.URL{Path: file}).EscapedPath()+"?_pragma=synchronous(0)")
	if err != nil {
		return nil, err
	}
	defer db.Close()
	rows, err := db.QueryContext(ctx, reasonsQuery)
	if err != nil {
		return nil, err
	}
	defer rows.Close()
	reasons := map[string]string{}
	for rows.Next() {
		var name string
		var code uint
		if err := rows.Scan(&name, &code); err != nil {
			return nil, err
		}
		reasons[name] = Unknown
		if int(code) < len(ReasonCodes) {
			reasons[name] = ReasonCodes[code]
		}
	}
	return reasons, rows.Err()
}
