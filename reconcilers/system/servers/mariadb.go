package servers

import (
	"syscall"
)

var mariadb = &Server{
	Name: "MariaDB", Units: "mariadb", Packages: "mariadb-server*", Settings: "/etc/mysql/my.cnf /etc/my.cnf",
	Load:      Load{Reach: NoSettings},
	Processes: "mariadbd mysqld",
	Data: Data{
		Dirs:     "/var/lib/mysql /var/lib/mariadb", // the second one since Debian's 11.8.6-5
		Packages: "mariadb-server mariadb-server-[0-9]*", Series: 2, Unit: "mariadb.service",
		Marks: "ibdata1", StopSignal: syscall.SIGTERM, Images: "mariadb", ImageDirs: "/var/lib/mysql /var/lib/mariadb /bitnami/mariadb",
	},
}

var _ = Add(mariadb)
