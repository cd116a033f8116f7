package backup

import (
	"slices"
	"testing"

	"golem/reconcilers/host"
)

func TestTheSearchSkipsTheSystemAndNamesDataByItsProgramsDirectory(t *testing.T) {
	const rootless = "/home/ada/.local/share/containers/storage"
	for file, want := range map[string]string{
		"/var/lib/redis/dump.rdb":             "/var/lib/redis",
		"/srv/notes":                          "/srv",
		"/var/lib/rows.db":                    "/var/lib/rows.db",
		"/home/git/.local/share/a":            "/home/git",
		"/var/lib/docker/volumes/v/_data/a/b": "/var/lib/docker/volumes/v/_data",
		rootless + "/volumes/v/_data/a":       rootless + "/volumes/v/_data",
		rootless + "/overlay/a":               "",
		"/var/lib/docker/volumes/metadata.db": "",
		"/var/lib/docker/overlay2/a":          "",
		"/var/lib/golem/planroom.db":          "",
		"/root/.ssh/id_ed25519":               "",
	} {
		got := placeOf(file)
		if slices.ContainsFunc(append(host.Ancestors(file), file), isSystemPath) {
			got = ""
		}
		if got != want {
			t.Errorf("%s is named as %q, want %q", file, got, want)
		}
	}
}
