package servers

import (
	"syscall"
)

var valkey = &Server{
	Name: "Valkey", Units: "valkey-server", Settings: "/etc/valkey/valkey.conf",
	Load:      Load{Reach: NoSettings},
	Processes: "valkey-server",
	Data: Data{
		Dirs: "/var/lib/valkey", Packages: "valkey-server", Series: 2,
		Marks: "dump.rdb appendonly.aof appendonlydir", StopSignal: syscall.SIGTERM, IsInMemory: true, Images: "valkey",
	},
}

var _ = Add(valkey)
