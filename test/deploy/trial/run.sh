#!/bin/bash
# Runs the deployment files under the real tools. See ../README.md for what it needs.
# Usage: run.sh DIRECTORY [base] [image] [compose] [systemd] [arm64]
set -euo pipefail
here=$(dirname "$(realpath "$0")")
project=$(realpath "$here/../../..")
work=$(realpath -m "${1:?name a scratch directory}")
shift
(($#)) || set -- base image compose systemd arm64
mkdir -p "$work"
cd "$work"

# An engine of its own, which asks for no higher limits than this shell has.
export CONTAINERS_CONF=$work/containers.conf CONTAINERS_STORAGE_CONF=$work/storage.conf
cat > "$CONTAINERS_CONF" << END
[containers]
default_ulimits = ["nofile=$(ulimit -Hn):$(ulimit -Hn)", "nproc=4096:4096"]
[network]
network_backend = "netavark"
network_config_dir = "$work/networks"
[engine]
cgroup_manager = "cgroupfs"
events_logger = "file"
tmp_dir = "$work/engine"
END
cat > "$CONTAINERS_STORAGE_CONF" << END
[storage]
driver = "overlay"
graphroot = "$work/storage"
runroot = "$work/run"
END

# The mounts, networks and firewall rules of a command end with it.
isolated() { unshare --mount --net sh -c 'ip link set lo up && exec "$@"' sh "$@"; }
podman() { unshare --mount podman "$@"; }

# Debian with this machine's Node.js, laid out like the official image.
base() {
  rm -rf base
  mmdebstrap --variant=essential --include=libstdc++6,libatomic1,systemd,systemd-sysv bookworm base
  cp "$(realpath "$(command -v node)")" base/usr/local/bin/node
  cp -rL "$(dirname "$(realpath "$(command -v npm)")")/.." base/usr/local/lib/npm
  ln -s ../lib/npm/bin/npm-cli.js base/usr/local/bin/npm
  useradd --prefix "$work/base" --uid 1000 --user-group node
}

# The later steps use the package from this image.
image() {
  tar -C base -c . | podman import --change 'ENV PATH=/usr/local/bin:/usr/bin' - localhost/base
  node "$project/dist/cli/kvcli.js" deploy docker --base localhost/base > Dockerfile
  # npm gets this machine's registry and CAs. Only Docker's image format has health checks.
  printf 'registry=%s\ncafile=/etc/ssl/certs/ca-certificates.crt\n' "$(npm config get registry)" > npmrc
  podman build --format docker --pull-never --network host \
    -v "$work/npmrc:/root/.npmrc:ro" -v /etc/ssl/certs:/etc/ssl/certs:ro \
    -t localhost/quoral -f "$work/Dockerfile" "$project"
  rm -rf quoral
  podman run --rm --network none --entrypoint tar localhost/quoral -C /opt -c quoral | tar x
}

compose() {
  isolated bash "$here/compose.sh"
}

systemd() {
  rm -rf host
  cp -a base host
  cp -a quoral "$here" host/opt/
  ln -s /opt/quoral/dist/cli/kvd.js host/usr/local/bin/kvd
  ln -s /opt/quoral/dist/cli/kvcli.js host/usr/local/bin/kvcli
  isolated systemd-nspawn --directory host --register=no --keep-unit --link-journal=no --console=read-only --boot -- \
    systemd.show_status=no systemd.firstboot=no systemd.run=/opt/trial/systemd.sh
}

arm64() {
  [ -x arm64/usr/bin/node ] || mmdebstrap --variant=extract --architectures=arm64 --include=nodejs trixie arm64
  isolated bash "$here/arm64.sh"
}

for step; do
  "$step"
  echo "$step: passed"
done
