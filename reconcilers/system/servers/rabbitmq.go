package servers

var _ = Add(&Server{
	Name: "RabbitMQ",
	Data: Data{Dirs: "/var/lib/rabbitmq", Packages: "rabbitmq-server", Series: 2},
})
