#!/bin/bash
# Three instances of the unit. run.sh starts it inside a container that has booted systemd.
source "$(dirname "$0")/scenario.sh"
systemd-detect-virt --container
units=(quoral@n1 quoral@n2 quoral@n3)

property() { systemctl show --value --property "$2" "$1"; }

client() { kvcli -h 127.0.0.1:7400 --password-file /etc/quoral/password --tls-ca /etc/quoral/ca.pem "$@"; }
logs() { journalctl --sync && journalctl --no-pager --unit 'quoral@*'; }
start_all() { systemctl start "${units[@]}"; }
crash_n2() {
  kill -KILL "$(property quoral@n2 MainPID)"
  eventually expect 1 property quoral@n2 NRestarts
}
stop_all() {
  systemctl stop "${units[@]}"
  for unit in "${units[@]}"; do expect success property "$unit" Result; done
}

trap 'logs > /nodes.log' EXIT
kvcli deploy systemd --hosts 127.0.0.1,127.0.0.2,127.0.0.3 --tls > /etc/systemd/system/quoral@.service
# Instances share a user, whose files in /dev/shm last while any of them runs. n2 must do without that, as on a host of its own.
printf '[Service]\nUser=quoral-n2\n' | install -D -m 644 /dev/stdin /etc/systemd/system/quoral@n2.service.d/user.conf
eval "$(setup_commands /etc/systemd/system/quoral@.service)"
scenario
expect /var/lib/private/quoral/n1 realpath /var/lib/quoral/n1
