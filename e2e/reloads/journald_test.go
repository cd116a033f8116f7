package reloads

// logAndFind logs a line, and waits until a command prints that line.
func logAndFind(command string) string {
	return `word="line $$.$RANDOM."; logger -p local3.info "$word"
for attempt in $(seq 100); do ` + command + ` | grep -qF "$word" && exit; sleep 0.1; done; echo "$word is lost"; exit 1`
}

// streamAndFind keeps a service's output open, and waits until a command prints its last line.
func streamAndFind(command string) string {
	return `{ echo before; hold; echo "after $$."; } | systemd-cat
for attempt in $(seq 100); do ` + command + ` | grep -qF "after $$." && exit; sleep 0.1; done; exit 1`
}

const (
	readJournal  = "journalctl --output=cat --lines=300"
	journalSizes = `journalctl --output=cat --identifier=systemd-journald | grep -o '\w* Journal .*max [0-9.]*\w' | sed 's/(.*max//' | tail -1`
	lastProbe    = "sleep 0.3; journalctl --output=cat --all --identifier=probe$$"
)

var _ = add(server{
	name: "journald", unit: "systemd-journald", file: "/etc/systemd/journald.conf",
	setup: "mkdir -p /var/log/journal; echo SystemMaxUse=300M >>/etc/systemd/journald.conf; journalctl --flush",
	ready: logAndFind(readJournal), source: "journald.conf(5), those that a client can see",
	settings: []change{
		{add: "SystemMaxUse=200M", shows: journalSizes, isCommon: true},
		{
			name: "a drop-in", files: map[string]string{"/etc/systemd/journald.conf.d/size.conf": "[Journal]\nSystemMaxUse=100M\n"},
			shows: journalSizes, isCommon: true,
		},
		{add: "Storage=volatile", shows: "journalctl --flush; ls -l /proc/$(pids)/fd | grep -o '/\\w*/log/journal' | sort -u"},
		{add: "MaxLevelStore=info", shows: "logger -t probe$$ -p debug quiet; " + lastProbe},
		{add: "LineMax=100", shows: "printf '%0150d\\n' 0 | systemd-cat -t probe$$; " + lastProbe},
		{add: "Compress=no", shows: "journalctl --flush; journalctl --rotate; journalctl --header --file=/var/log/journal/*/system.journal | grep -o 'COMPRESSED.*ZSTD'"},
	},
	clients: clients{quick: logAndFind(readJournal), open: streamAndFind(readJournal)},
	trials:  []trial{{name: "in use", change: change{add: "SystemMaxUse=200M", shows: journalSizes}}},
})
