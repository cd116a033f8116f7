package servers

import (
	"syscall"
)

var redis = &Server{
	Name: "Redis", Units: "redis-server", Settings: "/etc/redis/redis.conf",
	Load:      Load{Reach: NoSettings},
	Processes: "redis-server keydb-server",
	Data: Data{
		Dirs: "/var/lib/redis", Packages: "redis-server", Series: 2,
		Marks: "dump.rdb appendonly.aof appendonlydir", StopSignal: syscall.SIGTERM, IsInMemory: true, Images: "redis keydb",
	},
}

var _ = Add(redis)
