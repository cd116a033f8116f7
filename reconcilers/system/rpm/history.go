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
	"strings"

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
func Reasons(ctx context.Context, w *port.World) (map[string]string, error) {
	reasons := map[string]string{}
	return reasons, queryHistory(ctx, w, func(rows *sql.Rows) error {
		var name string
		var code uint
		err := rows.Scan(&name, &code)
		if reasons[name] = Unknown; int(code) < len(ReasonCodes) {
			reasons[name] = ReasonCodes[code]
		}
		return err
	}, reasonsQuery)
}

// successorsQuery selects the packages that replaced a name in its last entry. The actions 1 and 4 install a new package.
const successorsQuery = `SELECT i.name, coalesce(t.cmdline, '')
	FROM item_replaced_by r JOIN trans_item ti ON ti.id = r.by_trans_item_id JOIN trans t ON ti.trans_id = t.id JOIN rpm i USING (item_id)
	WHERE ti.action IN (1, 4) AND r.trans_item_id = (
		SELECT max(ti.id) FROM trans_item ti JOIN trans t ON ti.trans_id = t.id JOIN rpm i USING (item_id) WHERE t.state = 1 AND i.name = ?)
	ORDER BY i.name`

// Successors returns the new packages that an upgrade has installed in the place of a name, because they obsolete it. It leaves out
// a package that somebody has asked dnf to install.
func Successors(ctx context.Context, w *port.World, name string) (all []string, err error) {
	err = queryHistory(ctx, w, func(rows *sql.Rows) error {
		var successor, command string
		err := rows.Scan(&successor, &command)
		installs := strings.Contains(command, "install") || strings.Contains(command, "swap")
		if wasAskedFor := installs && strings.Contains(command, successor); !wasAskedFor && successor != name {
			all = append(all, successor)
		}
		return err
	}, successorsQuery, name)
	return all, err
}

// queryHistory visits each row of a query. It reads a copy, because SQLite writes beside a database that it reads, which a user
// may not, and a plan must not.
func queryHistory(ctx context.Context, w *port.World, visit func(*sql.Rows) error, query string, args ...any) (err error) {
	at, err := w.Resolve(HistoryFile, true)
	if err != nil {
		return err
	}
	if n, err := w.Lstat(at.Real); err != nil || n.Type != host.File || n.Size == 0 {
		return err
	}
	dir, err := w.Host.ScratchDir("history")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	for _, file := range []string{at.Real, at.Real + "-wal"} {
		if err := copyOut(w.Host, file, dir); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return host.Wrap(err, "read", file)
		}
	}
	return host.Wrap(eachRow(ctx, filepath.Join(dir, path.Base(at.Real)), visit, query, args), "read", HistoryFile)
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

func eachRow(ctx context.Context, file string, visit func(*sql.Rows) error, query string, args []any) error {
	db, err := sql.Open("sqlite", "file:"+(&url.URL{Path: file}).EscapedPath()+"?_pragma=synchronous(0)")
	if err != nil {
		return err
	}
	defer db.Close()
	rows, err := db.QueryContext(ctx, query, args...)
	if err != nil {
		return err
	}
	defer rows.Close()
	for rows.Next() {
		if err := visit(rows); err != nil {
			return err
		}
	}
	return rows.Err()
}
