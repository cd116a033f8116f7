package servers

var etcd = &Server{
	Name: "etcd",
	Data: Data{Dirs: "/var/lib/etcd", Packages: "etcd etcd-server", Series: 2},
}

var _ = Add(etcd)
