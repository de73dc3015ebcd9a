/** The Compose file of a cluster on one machine. The service names are the nodes' names and addresses. */
import { DOCKER_SECRETS } from './dockerfile.ts';
import { indented, instructions, quoted, wholeSize } from './file-text.ts';
import {
  CLUSTER_PORT,
  clientComment,
  clusterEnvironment,
  createCredentials,
  credentialEnvironment,
  credentials,
  HTTP_PORT,
  healthCommand,
  IMAGE_DATA,
  IMAGE_USER_ID,
  OPEN_FILES,
  PORT,
  STOP_SECONDS,
} from './node-setup.ts';

export interface ComposeOptions {
  readonly nodes: number;
  readonly image: string;
  /** Bytes per node. */
  readonly memory?: number;
  readonly tls?: boolean;
}

export function composeFile({ nodes, image, memory, tls = false }: ComposeOptions): string {
  const names = Array.from({ length: nodes }, (_, i) => `n${i + 1}`);
  const addresses = names.map((name) => `${name}:${PORT}`);
  const files = credentials(tls).map(({ file }) => file);
  const header = instructions(
    [
      'A Quoral cluster on one machine. Save this file as compose.yaml. "kvcli deploy docker" builds the image.',
    ],
    [
      'Create the credentials beside it, once:',
      ...createCredentials('secrets', tls ? [...names, 'localhost', '127.0.0.1'] : undefined),
    ],
    [
      "Let the containers' user read them. The directory keeps other users of this machine out:",
      'chmod 644 secrets/*',
    ],
    [
      'Start the cluster:',
      'docker compose up -d',
      `docker compose exec n1 ${healthCommand(DOCKER_SECRETS, tls, nodes)}`,
    ],
  );
  const shared = [
    `image: ${quoted(image)}`,
    'restart: unless-stopped',
    `stop_grace_period: ${STOP_SECONDS}s`,
    ...(memory === undefined ? [] : [`mem_limit: ${wholeSize(memory, 'm', 'g')}`]),
    `secrets: [${files.join(', ')}]`,
  ];
  const environment = Object.entries({
    ...clusterEnvironment(addresses),
    QUORAL_REDIS_CLUSTER_LISTEN: `0.0.0.0:${CLUSTER_PORT}`,
    ...credentialEnvironment(DOCKER_SECRETS, tls),
    // Without a limit of its own, each node would size its cache for the whole machine.
    ...(memory === undefined && { QUORAL_NODES_PER_HOST: String(nodes) }),
  }).map(([name, value]) => `${name}: ${quoted(value)}`);
  return `${header}

x-node: &node
  ${indented(2, shared)}
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  ulimits:
    nofile: { soft: ${OPEN_FILES}, hard: ${OPEN_FILES} }

x-environment: &environment
  ${indented(2, environment)}

services:
${names.map(service).join('\n')}

volumes:
  ${indented(
    2,
    names.map((name) => `${name}: {}`),
  )}
  # Docker empties a container's own /dev/shm at each restart. This one lasts while any node runs, so a node that crashed
  # finds its commit counter, which tells it whether its volume has lost writes.
  shm:
    # Podman would take "size" for a disk quota, and refuse the volume.
    driver_opts: { type: tmpfs, device: tmpfs, o: "nr_blocks=4096,uid=${IMAGE_USER_ID},gid=${IMAGE_USER_ID}" }

secrets:
  ${indented(
    2,
    files.map((file) => `${file}: { file: ./secrets/${file} }`),
  )}

${clientComment(addresses, 'inside the Compose network, where these names resolve,', tls)}
`;
}

function service(name: string, index: number): string {
  return `  ${name}:
    <<: *node
    environment:
      <<: *environment
      QUORAL_NAME: ${name}
      QUORAL_ADVERTISE: "${name}:${PORT}"
    ports: ["127.0.0.1:${PORT + index}:${PORT}", "127.0.0.1:${HTTP_PORT + index}:${HTTP_PORT}"]
    volumes: ["${name}:${IMAGE_DATA}", "shm:/dev/shm:nocopy"]`;
}
