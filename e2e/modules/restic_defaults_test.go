package modules

import (
	"fmt"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

const (
	// orderPage is an application that answers with its rows and its uploads.
	orderPage = `import http.server, subprocess
class Page(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        ran = subprocess.run("psql -XAtc 'TABLE orders' $DATABASE_URL && find $UPLOADS/ -type f -exec cat {} +", shell=True, stdout=subprocess.PIPE)
        self.send_response(500 if ran.returncode else 200)
        self.end_headers()
        self.wfile.write(ran.stdout)
http.server.HTTPServer(("127.0.0.1", 8000), Page).serve_forever()
`
	orderPageInputs = fromGit + `
name     = "shop"
packages = ["python3"]
command  = ["python3", "page.py"]
migrate  = [["sh", "-c", "psql -Xc 'CREATE TABLE IF NOT EXISTS orders (item text)' $DATABASE_URL"]]
env      = { DATABASE_URL = scroll.database.url }
uploads  = "/media/"
port     = 8000
health   = "/"`

	// mailServer has a place for the guide's dataset.
	mailServer = `scroll "mail" {
  directory "/var/vmail" {}
  %s
  process "dovecot" { command = ["sleep", "infinity"] }
}
`
	// openStore lets the user store log in with a new key. The host's own sshd stands in for the backup server.
	openStore = `useradd -d /mnt/store -p '*' store; echo 127.0.0.1 store.example >>/etc/hosts; mkdir -p /mnt/store/.ssh
ssh-keygen -q -t ed25519 -N '' -f /run/store-key; cp /run/store-key.pub /mnt/store/.ssh/authorized_keys
chown -R store /mnt/store; systemctl start ssh`
)

// A guidedServer has a shop, a mail server, and the block of the guide to backups. It has no policy.
type guidedServer struct{ *machine.Machine }

// bootGuidedServer boots a new host. fillStore writes the backup server's directory.
func bootGuidedServer(t *testing.T, fillStore func(*machine.Machine)) guidedServer {
	t.Helper()
	m := machine.BootWhole(t)
	m.NewMachineID()
	fillStore(m)
	m.Sh(openStore)
	m.Write(machine.Site+"/secrets.auto.vars.hcl", fmt.Sprintf("backup_password = %q\nbackup_ssh_key = %q\n", resticPassword, m.Read("/run/store-key")))
	m.AddModules("restic")
	commit(m, shopRepository, map[string]string{"page.py": orderPage})
	return guidedServer{m}
}

func (s guidedServer) declare(dataset string) {
	s.T.Helper()
	const ownServers = `ignore = ["/mnt/store", "/srv/repo", "/var/lib/mysql"]` // the test's, and the stopped MariaDB of its tree
	block := strings.Replace(guideBlock(s.Machine, "block"), "\n}", "\n"+ownServers+"\n}", 1)
	s.Declare(use(s.Machine, "database", "postgresql", `name = "shop"`) + use(s.Machine, "app", "app", orderPageInputs) +
		fmt.Sprintf(mailServer, dataset) + block)
}

// paste runs a block of the guides on the host itself, as root.
func (s guidedServer) paste(name string) {
	s.T.Helper()
	onHost := strings.NewReplacer("--on prod ", "", "--on root@prod ", "", "--target admins ", "", "apply", "apply --auto-approve")
	s.Sh("cd " + machine.Site + "\n" + onHost.Replace(guideBlock(s.Machine, name)))
}

func TestWithNothingSetTheGuidesNightlyBackupRebuildsALostServer(t *testing.T) {
	t.Parallel()
	prod := bootGuidedServer(t, func(m *machine.Machine) { createCheapRepository(t, m.Inside("/mnt/store/prod")) })
	prod.declare("")
	prod.paste("first")

	t.Log("the status fails for forgotten data")
	prod.Write("/var/vmail/bob/cur/1", "a mail\n")
	prod.Must("golem", "restic", "run")
	statusFails(prod.Machine, "No backup covers /var/vmail.")
	prod.declare(guideBlock(prod.Machine, "dataset"))
	prod.Apply()

	t.Log("the status fails after a night without the backup server")
	prod.SQL("postgresql", "shop", "INSERT INTO orders VALUES ('an order')")
	prod.Sh("shop-run sh -c 'echo a photo >$UPLOADS/photo.jpg'; systemctl stop ssh")
	prod.Is("golem-restic.timer active")
	prod.Run("systemctl", "start", "golem-restic.service")
	statusFails(prod.Machine, "Connection refused")
	prod.Is("dovecot.service active")
	prod.Sh("systemctl start ssh; systemctl start golem-restic.service")
	harness.Says(t, prod.Golem(0, "status").Stdout, "verified")

	t.Log("the server is lost")
	rebuilt := bootGuidedServer(t, func(m *machine.Machine) {
		copyStore(prod.Machine, m)
		prod.Cut()
	})
	rebuilt.declare(guideBlock(rebuilt.Machine, "dataset"))
	rebuilt.paste("rebuild 1")
	rebuilt.paste("rebuild 2")
	harness.SaysAll(t, rebuilt.Page(8000), "200 OK", "an order", "a photo")
	rebuilt.Holds("/var/vmail/bob/cur/1", "a mail\n")
	backUpWhole(rebuilt.Machine)
}
