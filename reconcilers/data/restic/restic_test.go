package restic

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"golem/reconcilers/data/series"
	"golem/reconcilers/host"
)

func TestPatternsMatchAsResticsDo(t *testing.T) {
	const odd = "/srv/a [1] $HOME *\\\n"
	for _, c := range []struct{ patterns, excluded, saved []string }{
		{[]string{"/var/vmail/**/tmp/*"}, []string{"/var/vmail/tmp/a", "/var/vmail/x/y/tmp/a/b"}, []string{"/var/vmail/x/tmp", "/srv/tmp/a"}},
		{[]string{"*.tmp", "cache/"}, []string{"/a.tmp", "/srv/a.tmp/b", "/srv/cache"}, []string{"/srv/a.tmpl", "/srv/caches"}},
		{[]string{"/srv/*", "!/srv/wiki"}, []string{"/srv/a"}, []string{"/srv", "/srv/wiki/page"}},
		{[]string{Literal(odd)}, []string{odd}, []string{"/srv/a 1 $HOME *\\\n", "/srv/a [1] $HOME x\\\n"}},
	} {
		for _, file := range slices.Concat(c.excluded, c.saved) {
			if got := Parse(c.patterns).Match(file); got != slices.Contains(c.excluded, file) {
				t.Errorf("%q matches %q: %t", c.patterns, file, got)
			}
		}
	}
}

func TestAnErrorIsOnePlainLineWithEitherRestic(t *testing.T) {
	for stderr, want := range map[string]string{
		"Fatal: wrong password or no key found\n":                                                            "wrong password or no key found",
		`{"message_type":"exit_error","code":12,"message":"Fatal: wrong password or no key found"}`:          "wrong password or no key found",
		`{"message_type":"error","error":{"Op":"read","Path":"/a","Err":5},"during":"archival","item":"/a"}`: "/a: input/output error",
		"first\nwrite /x: no space left on device\n":                                                         "a disk is full (write /x: no space left on device)",
	} {
		if got := (&Error{Lines: messagesIn(stderr)}).Error(); got != want {
			t.Errorf("%q gives %q", stderr, got)
		}
	}
}

func failure(code int, stderr string) error { return &Error{Code: code, Lines: messagesIn(stderr)} }

func TestOnlyAMissingFileOrBucketMeansThatTheRepositoryIsGone(t *testing.T) {
	const start = "Fatal: unable to open config file: "
	for err, want := range map[error]bool{
		failure(1, start+"Stat: stat /mnt/prod/config: no such file or directory\nIs there a repository at the following location?"): true,
		failure(1, start+"Lstat: file does not exist"):                                              true,
		failure(1, start+"Stat: The specified bucket does not exist."):                              true,
		failure(1, start+"<config/> does not exist"):                                                true,
		failure(10, "Fatal: any words"):                                                             true,
		failure(1, start+"Stat: The AWS Access Key Id you provided does not exist in our records."): false,
		failure(1, "subprocess ssh: Warning: Identity file /a not accessible: No such file or directory\nFatal: unable to open repository"): false,
	} {
		if IsMissing(err) != want {
			t.Errorf("%v: missing is %t", err, !want)
		}
	}
	if !IsLocked(failure(11, "any words")) || !HasWrongPassword(failure(12, "any words")) || IsLocked(failure(1, "any words")) {
		t.Error("an exit code of restic is misread")
	}
}

func TestACheckThatLosesItsConnectionFindsNoDamage(t *testing.T) {
	const verdict = "\nFatal: repository contains errors"
	if err := failure(1, "pack 1a2b failed to download: dial tcp 127.0.0.1:7070: connect: connection refused"+verdict); IsDamaged(err) || !IsUnreachable(err) {
		t.Errorf("%v counts as damage", err)
	}
	if err := failure(1, "Pack ID does not match, want 1a2b, got 3c4d"+verdict); !IsDamaged(err) {
		t.Errorf("%v counts as no damage", err)
	}
}

func TestAFullDiskForResticsOwnFilesIsNoFullRepository(t *testing.T) {
	for file, want := range map[string]bool{"/mnt/prod/data/1a/1a2b-tmp-1": true, CacheDir + "/1a2b/index/3c": false, "/tmp/restic-temp-pack-1": false} {
		if err := failure(1, "Fatal: unable to save snapshot: write "+file+": no space left on device"); IsRepositoryFull(err) != want || !MayBeFull(err) {
			t.Errorf("%v: the repository is full: %t", err, !want)
		}
	}
}

// clientWith returns a client whose restic is a function. No time passes between its probes.
func clientWith(t *testing.T, restic func(context.Context, host.Command) (host.Output, error)) *Client {
	skip := func(ctx context.Context, _ time.Duration) error { return ctx.Err() }
	return &Client{Host: &host.Host{Exec: restic, Sleep: skip}, Repository: "rest:http://store.example/", CacheDir: t.TempDir()}
}

func TestATransferEndsOnlyIfTheServerStaysSilent(t *testing.T) {
	timeout := &host.CommandError{Code: -1, Err: errors.New("still running after 2m0s")}
	for answers, want := range map[string]string{"-+----": noAnswer, "---+---+": "<nil>"} {
		probes, finished := 0, make(chan struct{})
		c := clientWith(t, func(ctx context.Context, c host.Command) (host.Output, error) {
			if !slices.Contains(c.Argv, "config") {
				select {
				case <-ctx.Done():
					return host.Output{}, ctx.Err()
				case <-finished:
					return host.Output{}, nil
				}
			}
			probes++
			if probes == len(answers)+1 {
				close(finished)
			}
			if probes <= len(answers) && answers[probes-1] == '-' {
				return host.Output{}, timeout
			}
			return host.Output{}, nil
		})
		if err := c.Check(t.Context(), "1/7"); fmt.Sprint(err) != want {
			t.Errorf("with the answers %s, the check ends with %v", answers, err)
		}
	}
}

func TestASnapshotThatResticTagLeftWholeIsReported(t *testing.T) {
	whole := series.Snapshot{Series: "a", Epoch: 1, Serial: 2, Mark: "m", IsWhole: true}
	c := clientWith(t, func(context.Context, host.Command) (host.Output, error) {
		return host.Output{Stdout: host.Encode([]any{map[string]any{"id": "1a2b3c4d5e6f", "tags": whole.Tags()}})}, nil
	})
	if err := c.MarkPartial(t.Context(), whole); err == nil {
		t.Error("the snapshot counts as partial")
	}
	if list, _, err := c.Snapshots(t.Context()); err != nil || list.Newest().ID != "1a2b3c4d" {
		t.Errorf("without short_id, the list is %v: %v", list, err)
	}
}

const versionOfDebian11 = "restic 0.11.0 compiled with go1.15.9 on linux/amd64\n"

func TestADamagedFileFailsTheRestoreThoughAnOldResticExitsZero(t *testing.T) {
	c := clientWith(t, func(_ context.Context, c host.Command) (out host.Output, _ error) {
		switch {
		case slices.Contains(c.Argv, "version"):
			out.Stdout = []byte(versionOfDebian11)
		case slices.Contains(c.Argv, "--verify"):
			out.Stdout = []byte("There were 1 errors\n")
			out.Stderr = []byte("ignoring error for /src/large: Unexpected contents starting at offset 0\n")
		}
		return out, nil
	})
	if err := c.Restore(t.Context(), "1a2b3c4d", "/target", nil); fmt.Sprint(err) != "/src/large: Unexpected contents starting at offset 0" {
		t.Errorf("the restore ends with %v", err)
	}
}

func TestEachResticGetsTheOptionsOfItsVersion(t *testing.T) {
	for version, want := range map[string][]string{
		versionOfDebian11: {"--verify"},
		"restic 0.14.0":   {"--max-repack-size"},
		"restic 0.18.0":   {"--max-repack-size", "--sparse"},
		"restic 1.0.0":    {"--max-repack-size", "--sparse"},
		"restic unknown":  {"--verify"},
	} {
		var args []string
		c := clientWith(t, func(_ context.Context, c host.Command) (host.Output, error) {
			if !slices.Contains(c.Argv, "config") { // another goroutine probes the server
				args = append(args, c.Argv...)
			}
			return host.Output{Stdout: []byte(version)}, nil
		})
		if err := errors.Join(c.Prune(t.Context(), true), c.Restore(t.Context(), "1a2b3c4d", "/target", nil)); err != nil {
			t.Fatal(err)
		}
		for _, option := range []string{"--max-repack-size", "--sparse", "--verify"} {
			if got := slices.Contains(args, option); got != slices.Contains(want, option) {
				t.Errorf("%q gets %s: %t", version, option, got)
			}
		}
	}
}
