package compose

import "testing"

func TestAnImagesNameTellsItsMajorVersionOfPostgreSQL(t *testing.T) {
	for image, want := range map[string]string{
		"postgres:16": "16", "docker.io/library/postgres:16.4-alpine": "16", "postgres:9.6": "9.6", "postgres:17@sha256:1a2b": "17",
		"postgis/postgis:15-3.4": "15", "pgvector/pgvector:0.8.0-pg17": "17", "tensorchord/pgvecto-rs:pg14-v0.2.0": "14",
		"postgres": "", "postgres:alpine": "", "my-postgres:20": "", "postgrest/postgrest:12": "", "pgautoupgrade/pgautoupgrade:17-alpine": "",
	} {
		if got := majorInName(image); got != want {
			t.Errorf("%s has the version %q, want %q", image, got, want)
		}
	}
}
