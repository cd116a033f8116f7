# Each start logs the note that it finds in the volume.
services:
  notes:
    image: shell
    command: [/busybox, sh, -c, "echo found: $$(/busybox cat /data/note) >>/log/notes-starts; exec /busybox sleep 1d"]
    network_mode: none
    stop_signal: SIGKILL
    restart: unless-stopped
    volumes: ["data:/data", "./files:/files", "/var/log:/log"]
volumes:
  data:
