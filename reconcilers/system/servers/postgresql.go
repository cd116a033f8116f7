package servers

import (
	"time"

	"golem/internal/pattern"
	"golem/reconcilers/system/settle"
)

var _ = add(&Server{
	Name: "PostgreSQL", Units: "postgresql", Packages: "postgresql*", Settings: "/etc/postgresql/*/*/postgresql.conf /etc/postgresql/*/*/pg_[hi]*.conf",
	Load:   Load{Unasked: Reload, Reach: SomeSettings},
	Log:    Log{Refuses: pattern.Of(`no changes were applied`), Skips: pattern.Of(`was not reloaded`)},
	AtRest: settle.Server{Program: "postgres", HasWorkers: true, Workers: settle.Wait{Call: settle.Epoll, Timeout: 200 * time.Millisecond}},
})
