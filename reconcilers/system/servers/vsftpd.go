package servers

var _ = Add(&Server{
	Name: "vsftpd", Units: "vsftpd", Settings: "/etc/vsftpd.conf",
	Load: Load{Reach: SomeFiles},
})
