package servers

var vsftpd = &Server{
	Name: "vsftpd", Units: "vsftpd", Settings: "/etc/vsftpd.conf",
	Load: Load{Reach: SomeFiles},
}

var _ = Add(vsftpd)
