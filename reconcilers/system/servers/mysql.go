package servers

var mysql = &Server{
	Name: "MySQL", // its process and its marks are those of MariaDB
	Data: Data{
		Dirs: "/var/lib/mysql", Packages: "mysql-server mysql-server-[0-9]* mysql-community-server percona-server-server*", Series: 2, Unit: "mysql.service",
		Images: "mysql", ImageDirs: "/var/lib/mysql /bitnami/mysql",
	},
}

var _ = Add(mysql)
