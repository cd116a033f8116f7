package restic

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"

	"golem/reconcilers/host"
)

func TestEachLineOfABackupIsJudged(t *testing.T) {
	const (
		summary    = `{"message_type":"summary","snapshot_id":"1a2b3c4d5e6f"}` + "\n"
		incomplete = "Warning: at least one source file could not be read\n"
		timeout    = -1
	)
	failure := func(file string, errno int) string {
		return fmt.Sprintf(`{"message_type":"error","error":{"Op":"lstat","Err":%d},"during":"archival","item":%q}`+"\n", errno, file)
	}
	vanished := strings.Repeat(failure("/srv/sessions/0123456789abcdef0123456789abcdef", 2), 3000)
	for name, c := range map[string]struct {
		output string
		code   int
		want   string // the first message on unread files, or the error
	}{
		"many files vanish":          {vanished + summary + incomplete, 3, ""},
		"one among them is damaged":  {vanished + failure("/srv/photo", 5) + vanished + summary + incomplete, 3, "/srv/photo: input/output error"},
		"a source is gone":           {"/srv does not exist, skipping\n" + summary, 0, "/srv does not exist"},
		"a source goes meanwhile":    {failure("/srv", 2) + summary + incomplete, 3, "/srv: no such file or directory"},
		"restic names no file":       {summary + incomplete, 3, "restic could not read a file, and does not say which"},
		"restic is silent":           {"", 0, "restic has ended without naming a snapshot"},
		"restic fails at the end":    {vanished + "Fatal: unable to save snapshot: connection lost", 1, "unable to save snapshot: connection lost"},
		"restic exceeds its timeout": {vanished, timeout, "no answer"},
	} {
		client := clientWith(t, func(_ context.Context, command host.Command) (out host.Output, err error) {
			if _, err = io.WriteString(command.Sink, c.output); c.code != 0 {
				err = &host.CommandError{Code: c.code, Err: errors.New("no answer")}
			}
			return out, err
		})
		client.Directory = t.TempDir()
		_, unread, err := client.Backup(t.Context(), Backup{Sources: []string{"/srv"}})
		if err != nil {
			unread = []string{err.Error()}
		}
		if got := append(unread, "")[0]; got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestAListOfSnapshotsThatFailedIsNoEmptyList(t *testing.T) {
	for stderr, want := range map[string]string{
		"": "false <nil>",
		"could not load snapshots: List: unexpected EOF":                             "false could not load snapshots: List: unexpected EOF",
		`Ignoring "1a2b": connection lost`:                                           `false Ignoring "1a2b": connection lost`,
		"could not load snapshot 1a2b3c4d: invalid data returned":                    "true <nil>",
		"List(snapshot) returned error, retrying after 1s: connection reset by peer": "false <nil>",
	} {
		c := clientWith(t, func(context.Context, host.Command) (host.Output, error) {
			return host.Output{Stdout: []byte("[]"), Stderr: []byte(stderr)}, nil
		})
		if _, hasDamaged, err := c.Snapshots(t.Context()); fmt.Sprint(hasDamaged, " ", err) != want {
			t.Errorf("after %q: %t, %v", stderr, hasDamaged, err)
		}
	}
}
