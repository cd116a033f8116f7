package servers

import (
	"strings"

	"golem/internal/pattern"
)

//nolint:misspell // mosquitto is a package
var mqttBroker = &Server{
	Name: "Mosquitto", Units: "mosquitto", Settings: "/etc/mosquitto/mosquitto.conf", Loads: pattern.Of(`^\s*(password|acl|psk)_file\s`),
	Load: Load{
		Unasked: Reload, Reach: SomeSettings, Syntax: lineSyntax{comments: "#", signs: " ", scopeAfter: listenerOrBridgeAfter}.read,
		Starts: []Start{
			// A reload stops reading at a listener that it does not know (src/conf.c).
			{What: "its listeners", Names: "listener", BreaksReload: true},
			// mosquitto.conf(5) says "Not reloaded", or src/conf.c skips them. A reload reads only the certificate and its key again.
			{
				What: "the options of listeners, bridges and plugins",
				Names: "port bind_* http_dir max_connections max*_qos max_topic_alias mount_point protocol socket_domain use_* websockets_* " +
					"cafile capath certfile keyfile crlfile dhparamfile ciphers* require_certificate tls_* psk_hint per_listener_settings " +
					"connection address* bridge_* cleansession clientid local_* remote_* username password keepalive_interval idle_timeout " +
					"notification* restart_timeout round_robin start_type threshold topic try_private *plugin* auth_opt_* user pid_file",
				FilesOf: "cafile dhparamfile bridge_cafile bridge_certfile bridge_keyfile",
				Find:    keptAccessOptions,
			},
			// The manual says "Reloaded" of these, but config__copy (src/conf.c) omits them.
			{
				What:  "most limits",
				Names: "max_inflight_* max_queued_* max_keepalive max_packet_size retain_* set_tcp_nodelay check_retain_source",
			},
		},
		// config__copy has these.
		Reloads: "include_dir " + mosquittoAccess + " allow_duplicate_messages autosave_* clientid_prefixes connection_messages log_* " +
			"message_size_limit persistence* persistent_client_expiration queue_qos0_messages sys_interval upgrade_outgoing_qos",
	},
	Log: Log{Refuses: pattern.Of(`error found at`), Skips: pattern.Of(`error opening (password|acl) file`)},
}

var _ = Add(mqttBroker)

const mosquittoAccess = "acl_file password_file psk_file allow_anonymous allow_zero_length_clientid auto_id_prefix"

// listenerOrBridgeAfter is a scopeAfter in which the line that begins a scope is a setting, too.
func listenerOrBridgeAfter(scope, line string) (next string, isHeading bool) {
	if strings.HasPrefix(line, "listener ") || strings.HasPrefix(line, "connection ") {
		return line, false
	}
	return scope, false
}

// keptAccessOptions finds the changes of access that a reload misses. It does not reset a listener's own options, and it does not
// reach the listener that a broker without any gets at its start (listeners__start_local_only in its source).
func keptAccessOptions(c *Change) ([]Setting, error) {
	if len(c.After.Named("listener port bind_address")) == 0 {
		return c.Changed().Named(mosquittoAccess), nil
	}
	if perListener, _ := c.After.Last("per_listener_settings"); perListener.Value == "true" {
		return c.Removed(mosquittoAccess), nil
	}
	return nil, nil
}
