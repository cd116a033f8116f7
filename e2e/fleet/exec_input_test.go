package fleet

import (
	"bytes"
	"crypto/rand"
	"io"
	"os"
	"testing"

	"golem/e2e/internal/harness"
)

// execWith runs exec on web1 and web2 with a standard input, and wants an exit code.
func (o *office) execWith(input io.Reader, code int, args ...string) harness.Answer {
	o.T.Helper()
	cmd := o.on("web1,web2", append([]string{"exec"}, args...)...)
	cmd.Stdin = input
	a := o.Finish(cmd)
	if a.Code != code {
		o.T.Fatalf("exec %v: exit %d, want %d\n%s%s", args, a.Code, code, a.Stdout, a.Stderr)
	}
	return a
}

// open opens a file until the test ends.
func (o *office) open(name string, flag int) *os.File {
	o.T.Helper()
	file, err := os.OpenFile(name, flag, 0o600)
	o.Must(err)
	o.T.Cleanup(func() { file.Close() })
	return file
}

func TestExecSendsAFileOrAPipeToEachHost(t *testing.T) {
	t.Parallel()
	o := newOffice(t, "web1", "web2")
	data := make([]byte, 1<<20)
	rand.Read(data)
	o.execWith(bytes.NewReader(data), 0, "--parallel", "1", "--", "cat >tree/key")
	if o.Read("hosts/web1/tree/key") != string(data) || o.Read("hosts/web2/tree/key") != string(data) {
		t.Error("a host has other bytes")
	}
	o.execWith(bytes.NewReader(data), 0, "--", "true") // a command need not read its input

	o.Write("fix.sh", "echo \"fixed $GOLEM_HOST\"\n")
	a := o.execWith(o.open(o.Dir+"/fix.sh", os.O_RDONLY), 0, "--", "sh", "-s")
	harness.Says(t, a.Stdout, "== web1 fixed web1 == web2 fixed web2")
}

func TestATerminalOrDevNullIsNoInputForExec(t *testing.T) {
	t.Parallel()
	o := newOffice(t, "web1", "web2")
	for _, flag := range []int{os.O_RDONLY, os.O_WRONLY} { // nohup opens it for writing
		harness.Says(t, o.execWith(o.open(os.DevNull, flag), 0, "--", "wc", "-c").Stdout, "== web1, web2 0 All done")
	}
	cmd := o.on("web1,web2", "exec", "--", "cat")
	o.Ends(cmd, 0, o.atTerminal(cmd).Shown)
}

func TestExecRefusesAnInputThatItCannotSendBeforeAnyLogin(t *testing.T) {
	t.Parallel()
	o := newOffice(t, "web1", "web2")
	large := o.open(o.Dir+"/large", os.O_RDWR|os.O_CREATE)
	o.Must(large.Truncate(64<<20 + 1))
	harness.SaysAll(t, o.execWith(large, 1, "--", "cat").Stderr, "read standard input: it has more than 64 MiB", "hint: send it to one host at a time with --raw")
	harness.SaysAll(t, o.execWith(o.open(o.Dir, os.O_RDONLY), 1, "--", "cat").Stderr, "is a directory", "hint:")
	if logins := o.logins(); logins != "" {
		t.Errorf("golem logged in to %s", logins)
	}
}
