package changeset

import "testing"

func TestRemainingServicesKeepTheirRuntimeFiles(t *testing.T) {
	tr := newTree(t, `mkdir -p run etc/systemd/system etc/tmpfiles.d
		echo RuntimeDirectory=shared > etc/systemd/system/other.service; echo 'd /run/pool 0755 root root' > etc/tmpfiles.d/pool.conf`)
	tr.install("app", `echo 'd /run/app' > etc/tmpfiles.d/app.conf
		for dir in systemd shared pool app; do mkdir run/$dir; echo 1 > run/$dir/pid; done`)
	tr.undo("app", Remove)
	files := tr.files()
	for at, stays := range map[string]bool{"/run/systemd/pid": true, "/run/shared/pid": true, "/run/pool/pid": true, "/run/app": false} {
		if _, there := files[at]; there != stays {
			t.Errorf("%s is there: %v, want %v", at, there, stays)
		}
	}
}
