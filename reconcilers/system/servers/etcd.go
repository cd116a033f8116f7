package servers

var _ = Add(&Server{
	Name: "etcd",
	Data: Data{Dirs: "/var/lib/etcd", Packages: "etcd etcd-server", Series: 2},
})
