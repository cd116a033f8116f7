package servers

import (
	"syscall"
)

var mongodb = &Server{
	Name: "MongoDB", Processes: "mongod",
	Data: Data{
		Dirs: "/var/lib/mongodb", Packages: "mongodb-server mongodb-org-server", Series: 2,
		Marks: "WiredTiger", Lock: "WiredTiger.lock", StopSignal: syscall.SIGTERM, Images: "mongo mongodb", ImageDirs: "/data/db /bitnami/mongodb",
	},
}

var _ = Add(mongodb)
