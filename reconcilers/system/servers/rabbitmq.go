package servers

var rabbitmq = &Server{
	Name: "RabbitMQ",
	Data: Data{Dirs: "/var/lib/rabbitmq", Packages: "rabbitmq-server", Series: 2},
}

var _ = Add(rabbitmq)
