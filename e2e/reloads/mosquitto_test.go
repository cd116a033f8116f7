package reloads

//nolint:misspell // mosquitto is a package
const (
	mqttPublish   = "mosquitto_pub -h 127.0.0.1 -q 1 "
	mqttSubscribe = "mosquitto_sub -h 127.0.0.1 "
	// mqttGreeting prints the bytes of the broker's answer to a client of MQTT 5, which have its limits.
	mqttGreeting = `printf '\x10\x0e\0\x04MQTT\x05\x02\x01\0\0\0\x01a\xe0\0' | nc -N -w 3 127.0.0.1 1883 | od -An -tx1`
	mqttEcho     = mqttPublish + "-r -t room -m 0123456789 2>&1; " + mqttSubscribe + "-t room -C 1 -W 1 "
	mqttClear    = "; " + mqttPublish + "-r -t room -n"
	// mqttLog goes before a command that reads what a client has caused in the log.
	mqttLog = ": >/var/log/mosquitto/mosquitto.log; " + mqttPublish + "-t room -m 1; </var/log/mosquitto/mosquitto.log "
	// mqttQueue prints the messages that wait for an absent client.
	mqttQueue = mqttSubscribe + "-i absent -t queue -E; " + mqttSubscribe + "-i absent -c -q 1 -t queue -E; " +
		mqttPublish + "-q 0 -t queue -m 0; " + mqttPublish + "-t queue -m 1 --repeat 3; " + mqttSubscribe + "-i absent -c -q 1 -t queue -W 1"
)

//nolint:misspell // mosquitto is a package
var (
	smallMessages = change{add: "message_size_limit 5", shows: mqttEcho + mqttClear}
	newListener   = change{name: "listener", from: "listener 1883", to: "listener 1884 127.0.0.1\nlistener 1883"}
	newMQTTUser   = change{
		name: "a user", files: map[string]string{"/etc/mosquitto/users": "< /etc/mosquitto/more-users"},
		shows: mqttPublish + "-u bob -P secret -t room -m 1 2>&1", isCommon: true,
	}
)

//nolint:misspell // mosquitto is a package
var _ = add(server{
	name: "Mosquitto", unit: "mosquitto", file: "/etc/mosquitto/conf.d/site.conf",
	setup: `cd /etc/mosquitto; mosquitto_passwd -b -c users ann secret; cp users more-users; mosquitto_passwd -b more-users bob secret
make_certificate old certs; make_certificate new certs; cp certs/old.pem certs/site.pem; echo 'topic read #' >rules; chown -R mosquitto: *users certs rules
printf '%s\n' 'listener 1883 127.0.0.1' 'allow_anonymous true' 'password_file /etc/mosquitto/users' 'listener 8883 127.0.0.1' \
	'certfile /etc/mosquitto/certs/site.pem' 'keyfile /etc/mosquitto/certs/site.pem' >conf.d/site.conf`,
	ready: "nc -z 127.0.0.1 1883", says: mqttGreeting,
	source: "mosquitto.conf(5) of version 2.0.11, shuffled: the first that a client or the log shows; then a bridge, a listener and the common ones",
	settings: []change{
		{add: "queue_qos0_messages true", shows: mqttQueue},
		{add: "auto_id_prefix site-", shows: mqttLog + "grep -om1 site-"},
		{add: "require_certificate true\ncafile /etc/mosquitto/certs/old.crt", shows: "mosquitto_pub -h localhost -p 8883 -q 1 -t room -m 1 " +
			"--cafile /etc/mosquitto/certs/old.crt && echo served"},
		{name: "password_file", from: "/users", to: "/more-users", shows: newMQTTUser.shows, isCommon: true},
		{add: "ciphers ECDHE-ECDSA-AES256-GCM-SHA384", shows: "certificate 8883 -tls1_2 -cipher ECDHE-ECDSA-AES128-GCM-SHA256"},
		{add: "connection_messages false", shows: mqttLog + "grep -om1 'New client'"},
		{add: "allow_zero_length_clientid false", shows: mqttPublish + "-t room -m 1 2>&1"},
		{name: "per_listener_settings", from: "listener 1883", to: "per_listener_settings true\nlistener 1883", shows: "mosquitto_pub -h localhost " +
			"-p 8883 -q 1 -t room -m 1 --cafile /etc/mosquitto/certs/old.crt && echo served"},
		{add: "clientid_prefixes site-"},
		{add: "max_keepalive 100"},
		smallMessages,
		{add: "upgrade_outgoing_qos true", shows: mqttPublish + "-q 0 -r -t room -m 1; " + mqttSubscribe + "-t room -q 1 -C 1 -W 1 -F %q" + mqttClear},
		{add: "retain_available false"},
		{name: "certfile", from: "site.pem\nkeyfile /etc/mosquitto/certs/site", to: "new.pem\nkeyfile /etc/mosquitto/certs/new", shows: "certificate 8883"},
		{name: "max_topic_alias", from: "allow_anonymous", to: "max_topic_alias 3\nallow_anonymous"},
		{name: "max_qos", from: "allow_anonymous", to: "max_qos 1\nallow_anonymous"},
		{add: "log_timestamp false", shows: mqttLog + "grep -om1 '^New'"},
		{add: "max_inflight_messages 5"},
		{add: "max_queued_messages 1", shows: mqttQueue},
		{name: "a bridge", add: "connection site\naddress 127.0.0.1:1883\ntopic out/# out", shows: "ss -Htnp 'dport = 1883' | grep -om1 '\"mosquitto\"'"},
		newListener, newMQTTUser,
		{name: "allow_anonymous", from: "anonymous true", to: "anonymous false", isCommon: true},
		{add: "acl_file /etc/mosquitto/rules", shows: mqttEcho + mqttClear, isCommon: true},
		{
			name: "a renewed certificate", files: map[string]string{"/etc/mosquitto/certs/site.pem": "< /etc/mosquitto/certs/new.pem"},
			shows: "certificate 8883", isCommon: true,
		},
	},
	clients: clients{
		quick: mqttPublish + "-t quick -m 1",
		// The usual clients connect again by themselves, so this one logs in and pings by hand.
		open: `exec 3<>/dev/tcp/127.0.0.1/1883; answer() { [ "$(timeout 10 head -c $1 <&3 | od -An -tx1 | tr -d ' ')" = $2 ]; }
printf '\x10\x1a\0\x04MQTT\x04\xc2\0\0\0\x01b\0\x03ann\0\x06secret' >&3; answer 4 20020000; hold; printf '\xc0\0' >&3; answer 2 d000`,
	},
	trials: []trial{
		{name: "in use", state: mqttPublish + "-r -t kept -m on", keeps: mqttSubscribe + "-t kept -C 1 -W 3", change: newMQTTUser},
		{
			// Clients lose nothing here, but the broker drops the whole reload.
			name: "another listener", change: newListener, loss: "break the server",
			state: ": >/var/log/mosquitto/mosquitto.log", keeps: "! grep 'Error found' /var/log/mosquitto/mosquitto.log",
		},
	},
})
