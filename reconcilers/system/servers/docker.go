package servers

var docker = &Server{
	Name: "Docker", Units: "docker", Packages: "docker*", Settings: "/etc/docker/daemon.json",
	Load: Load{Reach: SomeFiles},
}

var _ = Add(docker)
