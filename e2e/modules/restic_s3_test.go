package modules

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
	"golem/e2e/steady"
)

const s3Server = "github.com/versity/versitygw/cmd/versitygw@v1.12.0"

func TestAHostComesBackFromARealS3Server(t *testing.T) {
	steady.Programs.Only(t, "it builds an S3 server")
	t.Parallel()
	const secret = "the-buckets-secret-key"
	store := t.TempDir()
	build := exec.Command("go", "install", s3Server)
	build.Env = append(os.Environ(), "GOBIN="+store, "CGO_ENABLED=0")
	harness.NoError(t, harness.Quiet(build))
	harness.NoError(t, os.Mkdir(filepath.Join(store, "buckets"), 0o755))
	boot := func() *machine.Machine {
		m := bootWithStore(t, store)
		m.Sh("systemd-run -E ROOT_ACCESS_KEY=shop -E ROOT_SECRET_KEY=" + secret + " /mnt/store/versitygw --port 127.0.0.1:7070 posix /mnt/store/buckets 2>&1")
		m.Until("the S3 server listens", func() bool { return m.Run("bash", "-c", "exec 3<>/dev/tcp/127.0.0.1/7070").Code == 0 })
		return m
	}
	paths := strings.Replace(wikiPaths, "ignore = [", `ignore = ["/mnt/store", `, 1) // the S3 server's own files
	declare := func(m *machine.Machine, key string, inputs ...string) {
		m.Declare(hurried + wiki + use(m, "backup", "restic", append(inputs, `repository = "s3:http://127.0.0.1:7070/prod"`, withPassword, paths,
			`env = { AWS_ACCESS_KEY_ID = "shop", AWS_SECRET_ACCESS_KEY = "`+key+`" }`)...))
	}
	old := boot()
	declare(old, secret)
	harness.Hides(t, secret, old.Apply().Stdout)
	old.Sh(writeWiki + "\nsystemctl start golem-restic")
	saved := old.Sh(listWiki)
	old.Cut()

	m := boot()
	declare(m, "a-mistyped-key", takingOver)
	harness.Says(t, oneLine(m.ApplyFails(3)), "The repository does not open")
	declare(m, secret, takingOver)
	restoreByTwoApplies(m)
	wantOutput(m, listWiki, saved)
	harness.Says(t, m.Must("golem-restic", "run"), "Backup 2 is whole")
	m.Golem(0, "status")
}
