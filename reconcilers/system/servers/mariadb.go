package servers

var _ = Add(&Server{
	Name: "MariaDB", Units: "mariadb", Packages: "mariadb-server*", Settings: "/etc/mysql/my.cnf /etc/my.cnf",
	Load: Load{Reach: NoSettings},
})
