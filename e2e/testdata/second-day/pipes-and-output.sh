# A command ends although a pipe breaks, a child keeps its output open, or it opens an interactive shell. Its output may be Latin-1.
cat >/var/cache/apt/install.sh <<'END'
{ yes; echo $? >/opt/pid; } | head -1
grep -qx 141 /opt/pid || exit 1 # yes has died of SIGPIPE
bash -ic true
sleep 600 &
echo $! >/opt/pid
printf 'Gr\374\337e\n'
END
for live in '' --live; do
	g try $live --name p -- sh /var/cache/apt/install.sh
	says Gr
	[ -z "$live" ] || kill "$(cat /opt/pid)"
	g destroy --name p
done
scroll <<'END'
command "plain" {
  run  = ["sh", "/var/cache/apt/install.sh"]
  undo = ["sh", "-c", "kill $(cat /opt/pid); rm /opt/pid"]
}
END
g apply /root/site
g destroy --name web

# golem itself finishes its run when the reader of its output has gone.
golem apply --auto-approve /root/site 2>&1 | while read -r line && [[ $line != Plan:* ]]; do :; done
golem plan /root/site | grep 'No changes'
g destroy --name web
rm -r /root/site
