package servers

var _ = add(&Server{
	Name: "vsftpd", Units: "vsftpd", Settings: "/etc/vsftpd.conf",
	Load: Load{Reach: SomeFiles},
})
