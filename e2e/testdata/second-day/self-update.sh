# A program in a home updates itself and gets plugins. Its installer runs again, goes back, and is destroyed.
# slow: it runs golem many times
installer() { echo "mkdir -p ~/.kit/bin; echo $1 >~/.kit/bin/kit; grep -q kit/env ~/.bashrc || echo '. ~/.kit/env' >>~/.bashrc"; }
cp -p ~ann/.bashrc /dev/shm/bashrc
installer 1 | g try --user ann --name kit -- sh
runuser -u ann -- sh -ec 'cd ~ann; echo 1.5 >.kit/bin/kit; mkdir .kit/plugins; echo mine >.kit/plugins/p; echo "alias l=ls" >>.bashrc'
installer 2 | g try --user ann --name kit -- sh
is "$(cat ~ann/.kit/bin/kit)" 2
g rollback --name kit
is "$(cat ~ann/.kit/bin/kit)" 1.5
installer 3 | g try --user ann --name kit -- sh
g destroy --name kit
says 'Data that stays /home/ann/.kit'
is "$(cat ~ann/.kit/plugins/p; diff /dev/shm/bashrc ~ann/.bashrc | tail -n +2)" $'mine\n> alias l=ls'
rm -r ~ann/.kit
cp -p /dev/shm/bashrc ~ann/.bashrc
