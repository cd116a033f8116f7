package database

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"sync"
	"time"

	"golem/internal/lists"
)

// No snapshot covers a MyISAM or Aria table. So a dump locks such tables against writes, reads them, and releases them once the
// snapshot of the other tables has begun.

// mariaPlainTables selects the tables without transactions.
const mariaPlainTables = `SELECT JSON_ARRAY('table', TABLE_NAME) FROM information_schema.TABLES
WHERE TABLE_SCHEMA = %s AND ENGINE IN ('MyISAM', 'Aria') AND TABLE_TYPE <> 'SEQUENCE'`

// mariaHasStuckReader selects whether a reader has been waiting for a table. A reader passes golem's lock, but queues behind a
// TRUNCATE or DROP that waits for it. If that reader is the dump, all three would wait for ever.
const mariaHasStuckReader = `SELECT IF(COUNT(*), 'true', 'false') FROM information_schema.PROCESSLIST
WHERE STATE LIKE 'Waiting for table%%' AND DB = BINARY %s AND TIME >= 1 AND INFO RLIKE '^(?i)(SELECT|SHOW)'`

// errLockLost means that the tables without transactions were not locked for as long as the dump needed.
var errLockLost = errors.New("other clients kept the dump from locking its MyISAM and Aria tables")

// A tableLock is a session that keeps writers from some tables. It ends with its standard input, and so also with golem.
type tableLock struct {
	release func()
	ended   chan error
	isLost  bool // set before ended gets its value
}

func (c *mariaClient) plainTables(ctx context.Context, database string) ([]string, error) {
	found, err := c.queryGroups(ctx, fmt.Sprintf(mariaPlainTables, quoteMariaText(database)))
	return lists.Union(found["table"]), err
}

// lockTables returns errLockLost if the server does not grant the lock.
func (c *mariaClient) lockTables(ctx context.Context, database string, tables []string) (*tableLock, error) {
	var names []string
	for _, table := range tables {
		names = append(names, quoteMariaName(database)+"."+quoteMariaName(table))
	}
	input, feed, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	granted, released := make(chan struct{}), make(chan struct{})
	lock := &tableLock{ended: make(chan error, 1), release: sync.OnceFunc(func() { close(released); feed.Close() })}
	cmd := c.session()
	cmd.Argv, cmd.Source, cmd.Timeout = append(cmd.Argv, "--unbuffered"), input, restoreTimeout
	cmd.Sink = &markWatcher{Writer: io.Discard, mark: "locked", seen: func() { close(granted) }}
	exited := make(chan error, 1)
	go func() {
		_, err := c.do(ctx, cmd)
		exited <- errors.Join(explainMaria(err), input.Close())
	}()
	// If this write fails, the client has exited, and says why.
	_, _ = fmt.Fprintf(feed, "%sSET wait_timeout = 604800, max_statement_time = 0, lock_wait_timeout = 5;\nFLUSH TABLES %s WITH READ LOCK;\nSELECT 'locked';\n",
		mariaSession, strings.Join(names, ", "))
	select {
	case <-granted:
		go func() { lock.ended <- lock.guard(ctx, c, database, released, exited) }()
		return lock, nil
	case err := <-exited:
		if lock.release(); err == nil || errors.As(err, new(*statementError)) {
			err = errLockLost
		}
		return nil, err
	}
}

// guard gives the lock up if a reader is stuck. It returns once the session has ended.
func (l *tableLock) guard(ctx context.Context, c *mariaClient, database string, released <-chan struct{}, exited <-chan error) error {
	for {
		select {
		case <-released:
			return <-exited
		case <-time.After(time.Second):
		}
		if err := c.queryJSON(ctx, fmt.Sprintf(mariaHasStuckReader, quoteMariaText(database)), &l.isLost); err != nil || l.isLost {
			l.release()
			return errors.Join(err, <-exited)
		}
	}
}

// close releases the lock, and returns errLockLost if that has happened too early.
func (l *tableLock) close() error {
	l.release()
	if err := <-l.ended; err != nil || !l.isLost {
		return err
	}
	return errLockLost
}

// A markWatcher calls seen once its stream has had a text.
type markWatcher struct {
	io.Writer
	mark string
	seen func()
	tail []byte
}

func (w *markWatcher) Write(p []byte) (int, error) {
	if w.seen != nil {
		w.tail = append(w.tail[max(0, len(w.tail)-len(w.mark)):], p...)
		if bytes.Contains(w.tail, []byte(w.mark)) {
			w.seen()
			w.seen = nil
		}
	}
	return w.Writer.Write(p)
}
