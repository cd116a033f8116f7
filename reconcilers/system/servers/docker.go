package servers

var _ = Add(&Server{
	Name: "Docker", Units: "docker", Packages: "docker*", Settings: "/etc/docker/daemon.json",
	Load: Load{Reach: SomeFiles},
})
