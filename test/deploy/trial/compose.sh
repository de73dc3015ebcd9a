# The Compose file, with docker-compose as a client of podman. run.sh starts it in the scratch directory.
source "$(dirname "$0")/scenario.sh"
work=$PWD
export DOCKER_HOST=unix://$work/podman.sock COMPOSE_PROJECT_NAME=trial

kvcli() { node "$work/quoral/dist/cli/kvcli.js" "$@"; }
containers() { docker-compose ps -aq "$@"; }
inspect() { podman inspect --format "{{$2}}" "$(containers "$1")"; }

client() { podman exec "$(containers n1)" kvcli --password-file /run/secrets/password --tls-ca /run/secrets/ca.pem "$@"; }
logs() { podman logs $(containers) 2>&1; }
start_all() { docker-compose up -d; }
crash_n2() {
  kill -KILL "$(inspect n2 .State.Pid)"
  eventually expect 1 inspect n2 .RestartCount
}
stop_all() {
  docker-compose stop
  for name in n1 n2 n3; do expect 0 inspect "$name" .State.ExitCode; done
  docker-compose down
}

rm -rf compose
mkdir compose
cd compose
kvcli deploy compose --image localhost/quoral --tls --memory 512MiB > compose.yaml
# Low limits, which need no privilege to set.
{
  echo 'services:'
  printf '  %s: { ulimits: { nofile: 4096, nproc: 4096 } }\n' n1 n2 n3
} > compose.override.yaml

podman system service --time 0 "$DOCKER_HOST" &
engine=$!
trap 'set +e; logs > nodes.log; docker-compose down --volumes; kill $engine; wait' EXIT
eventually containers

eval "$(setup_commands compose.yaml | sed 's/^docker compose/docker-compose/; s/ exec / exec -T /')"
scenario
podman healthcheck run "$(containers n1)"
expect hello curl -sS --max-time 30 --noproxy '*' --cacert secrets/ca.pem -u "default:$(cat secrets/password)" \
  https://127.0.0.1:8401/v1/kv/greeting
