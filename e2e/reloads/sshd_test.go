package reloads

const (
	sshClient = "ssh -o BatchMode=yes -o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null -o KexAlgorithms=curve25519-sha256 "
	sshLogin  = sshClient + "-q ann@127.0.0.1 "
	// sshOffer prints the server's version, algorithms, key and methods.
	sshOffer = sshClient + `-vv nobody@127.0.0.1 -o PubkeyAuthentication=no true 2>&1 | sed -n '/remote software/p; /peer server KEXINIT/,/first_kex/p
/Server host key/p; /can continue/p'`
	sshForward = sshLogin + "-o ExitOnForwardFailure=yes -R 2200:127.0.0.1:22 \"ss -Hlt 'sport = 2200'\""
)

var noPasswords = change{add: "PasswordAuthentication no", shows: sshOffer, isCommon: true}

var _ = add(server{
	name: "sshd", unit: "ssh", file: "/etc/ssh/sshd_config.d/site.conf",
	setup: `useradd -m -p '*' ann; useradd -p '' open; mkdir -p /root/.ssh /home/ann/.ssh /run/sshd; cd /root/.ssh
ssh-keygen -q -N '' -t ed25519 -f id_ed25519; ssh-keygen -q -N '' -t rsa -b 2048 -f rsa; ssh-keygen -q -N '' -t ed25519 -f /etc/ssh/other_key
cat *.pub | tee authorized_keys >/home/ann/.ssh/authorized_keys; echo SITE=new >/home/ann/.ssh/environment; cp id_ed25519.pub /etc/ssh/keys
echo 'UsePAM no' >/etc/ssh/sshd_config.d/site.conf
! sshd -T | grep -q ^persourcepenalties || echo 'PerSourcePenaltyExemptList 127.0.0.1' >>/etc/ssh/sshd_config.d/site.conf`,
	ready:  "exec 3<>/dev/tcp/127.0.0.1/22; expect SSH-2.0",
	source: "sshd -T of version 9.2, shuffled: the first that ssh, ss or ps shows",
	settings: []change{
		{add: "PermitEmptyPasswords yes", shows: sshClient + "-q open@127.0.0.1 echo in"},
		{add: "AllowTcpForwarding no", shows: sshForward, isCommon: true},
		{add: "MACs hmac-sha2-512-etm@openssh.com", shows: sshOffer, isCommon: true},
		{add: "GSSAPIAuthentication yes", shows: sshOffer},
		{add: "PubkeyAuthentication no", shows: sshOffer},
		{add: "ExposeAuthInfo yes", shows: sshLogin + `'echo ${SSH_USER_AUTH:+exposed}'`},
		{add: "MaxStartups 7:30:70", shows: "ps -o args= $(systemctl show -P MainPID ssh) | grep -o 'of .*'"},
		{add: "GatewayPorts yes", shows: sshForward},
		{add: "AuthenticationMethods publickey", shows: sshOffer},
		{add: "RequiredRSASize 3072", shows: sshLogin + "-i /root/.ssh/rsa echo in"},
		{add: "ListenAddress 127.0.0.1", isCommon: true},
		{add: "PermitUserEnvironment yes", shows: sshLogin + "printenv SITE"},
		{add: "VersionAddendum site", shows: sshOffer},
		{add: "PermitListen 2201", shows: sshForward},
		{add: "DisableForwarding yes", shows: sshForward},
		{add: "AuthorizedKeysCommand /usr/bin/cat /etc/ssh/keys\nAuthorizedKeysCommandUser nobody", shows: sshClient + "-q open@127.0.0.1 echo in"},
		noPasswords,
		{add: "Compression no", shows: sshOffer},
		{add: "Subsystem site /usr/bin/id", shows: sshLogin + "-s site"},
		{add: "ForceCommand echo forced", shows: sshLogin + "true"},
		{add: "PermitRootLogin no", shows: sshClient + "-q root@127.0.0.1 echo in", isCommon: true},
		{add: "HostKey /etc/ssh/other_key", shows: sshOffer},
		{add: "Port 22\nPort 2222", isCommon: true},
	},
	// The row has no client with new connections, since one that arrives while sshd executes itself anew is refused. That takes
	// up to 30 ms on a busy host. golem accepts this loss, since a setting of sshd must need no trigger.
	clients: clients{open: `rm -f /run/answers
{ echo before; until [ -s /run/answers ]; do sleep 0.1; done; hold; echo after; } | ` + sshLogin + `cat >/run/answers; grep after /run/answers`},
	trials: []trial{
		{name: "in use", change: noPasswords},
		{
			name: "under its socket", setup: "systemctl disable --now ssh; systemctl enable --now ssh.socket", keeps: "systemctl is-active ssh",
			change: noPasswords, loss: "A reload would end the server",
		},
	},
})
