/** The systemd template unit. It is the same on every host; an instance is a node, with its addresses in a file of its own. */
import { isIP, isIPv6 } from 'node:net';
import { EXIT_REMOVED } from '../node/run-node.ts';
import { shellWord } from '../text/shell-word.ts';
import { UsageError } from '../usage-error.ts';
import { instructions, type Step, wholeSize } from './file-text.ts';
import {
  CLUSTER_PORT,
  clientComment,
  clusterEnvironment,
  createCredentials,
  credentials,
  FOUNDERS,
  HTTP_PORT,
  healthCommand,
  NODES_MAX,
  OPEN_FILES,
  PORT,
  STOP_SECONDS,
} from './node-setup.ts';

export interface SystemdOptions {
  /** Host names or IP addresses, without ports and brackets. */
  readonly hosts: readonly string[];
  readonly nodesPerHost: number;
  /** An absolute path. Without it, systemd searches its standard directories. */
  readonly kvd?: string;
  /** Bytes per node. */
  readonly memory?: number;
  readonly tls?: boolean;
}

interface Instance {
  readonly name: string;
  readonly host: string;
  /** Added to the default ports. */
  readonly offset: number;
}

export const DIRECTORY = '/etc/quoral';
const ZONE_LENGTH_MAX = 64;

/** The settings that confine a service. */
export const SANDBOX = `DynamicUser=yes
UMask=0077
CapabilityBoundingSet=
LockPersonality=yes
PrivateDevices=yes
ProtectClock=yes
ProtectControlGroups=yes
ProtectHome=yes
ProtectHostname=yes
ProtectKernelLogs=yes
ProtectKernelModules=yes
ProtectKernelTunables=yes
ProtectProc=invisible
RestrictAddressFamilies=AF_INET AF_INET6 AF_NETLINK AF_UNIX
RestrictNamespaces=yes
RestrictRealtime=yes
SystemCallArchitectures=native
SystemCallErrorNumber=EPERM
SystemCallFilter=@system-service`;

/** @throws UsageError for too few or too many nodes. */
export function systemdUnit({
  hosts,
  nodesPerHost,
  kvd = 'kvd',
  memory,
  tls = false,
}: SystemdOptions): string {
  const count = hosts.length * nodesPerHost;
  if (count < FOUNDERS || count > NODES_MAX) {
    throw new UsageError(
      `a cluster needs ${FOUNDERS} to ${NODES_MAX} nodes, and these options make ${count}`,
      {
        advice: 'change --hosts or --nodes-per-host',
      },
    );
  }
  // Numbered host by host, so that adding a host at the end renames no node.
  const instances = hosts.flatMap((host, i) =>
    Array.from({ length: nodesPerHost }, (_, offset) => ({
      name: nodesPerHost === 1 ? `n${i + 1}` : `n${i + 1}-${offset + 1}`,
      host,
      offset,
    })),
  );
  // The founders come from different hosts, or a host that lost its disk would form a second cluster.
  const addresses = instances
    .toSorted((a, b) => a.offset - b.offset)
    .map(({ host, offset }) => addressOf(host, PORT + offset));
  const header = instructions(
    [
      'A Quoral node. Install kvd on every host, and save this file there as /etc/systemd/system/quoral@.service.',
    ],
    [
      `As root, create the credentials on one host, and copy ${DIRECTORY} to the others with its permissions:`,
      ...createCredentials(DIRECTORY, tls ? hosts : undefined),
    ],
    ...hosts.map((host, i) =>
      startStep(
        host,
        zoneOf(host, i),
        instances.filter((instance) => instance.host === host),
      ),
    ),
    ['Wait for the cluster:', healthCommand(DIRECTORY, tls, count, addresses[0])],
  );
  const command = [
    `${unitWord(kvd)} --name %i --data %S/quoral/%i`,
    ...credentials(tls).map(({ file, flag }) => `${flag} \${CREDENTIALS_DIRECTORY}/${file}`),
  ];
  const settings = [
    ...Object.entries(clusterEnvironment(addresses)).map(([name, value]) => `Environment=${name}=${value}`),
    // With MemoryMax, each node has a container of its own.
    ...(nodesPerHost > 1 && memory === undefined
      ? [`Environment=QUORAL_NODES_PER_HOST=${nodesPerHost}`]
      : []),
    `EnvironmentFile=${DIRECTORY}/%i.env`,
    ...credentials(tls).map(({ file }) => `LoadCredential=${file}:${DIRECTORY}/${file}`),
    ...(memory === undefined ? [] : [`MemoryMax=${wholeSize(memory, 'M', 'G')}`]),
  ];
  return `${header}

[Unit]
Description=Quoral node %i
Wants=network-online.target
After=network-online.target
StartLimitIntervalSec=0

[Service]
Type=exec
ExecStart=${command.join(' \\\n  ')}
${settings.join('\n')}
StateDirectory=quoral/%i
StateDirectoryMode=0700
LimitNOFILE=${OPEN_FILES}

Restart=on-failure
RestartSec=2
# The node was removed from the cluster.
RestartPreventExitStatus=${EXIT_REMOVED}
# The node was stopped before it had joined.
SuccessExitStatus=143
TimeoutStopSec=${STOP_SECONDS}

# systemd deletes a dynamic user's files in /dev/shm when the process ends. This directory outlasts a crash, so the node
# finds its commit counter, which tells it whether its disk has lost writes.
RuntimeDirectory=quoral/%i
RuntimeDirectoryPreserve=yes
BindPaths=%t/quoral/%i:/dev/shm

# Do not add MemoryDenyWriteExecute, which stops Node.js, or ProcSubset=pid, which hides the boot id.
${SANDBOX}

[Install]
WantedBy=multi-user.target

${clientComment(addresses, 'that can reach all hosts', tls)}
`;
}

function startStep(host: string, zone: string, instances: readonly Instance[]): Step {
  // A host often resolves its own name to a loopback address, where no peer could reach it.
  const listen = isIP(host) === 0 ? '0.0.0.0' : host;
  const writeSettings = instances.map(({ name, offset }) => {
    const settings = [
      `QUORAL_LISTEN=${addressOf(listen, PORT + offset)}`,
      `QUORAL_ADVERTISE=${addressOf(host, PORT + offset)}`,
      `QUORAL_HTTP=${addressOf(listen, HTTP_PORT + offset)}`,
      `QUORAL_REDIS_CLUSTER_LISTEN=${addressOf(listen, CLUSTER_PORT + offset)}`,
      `QUORAL_ZONE=${zone}`,
    ];
    return `printf '%s\\n' ${settings.map(shellWord).join(' ')} > ${DIRECTORY}/${name}.env`;
  });
  const units = instances.map(({ name }) => `quoral@${name}`);
  return [`On ${host}:`, ...writeSettings, `systemctl enable --now ${units.join(' ')}`];
}

export function addressOf(host: string, port: number): string {
  return `${isIPv6(host) ? `[${host}]` : host}:${port}`;
}

/** The host is the zone, so that its nodes hold different keys. It gets a number if it is no valid zone name. */
function zoneOf(host: string, index: number): string {
  return isIPv6(host) || host.length > ZONE_LENGTH_MAX ? `host_${index + 1}` : host;
}

/** In a unit file, `%` starts a specifier and a space ends a word. */
export function unitWord(text: string): string {
  const escaped = text.replaceAll('%', '%%');
  return /^[\w%./-]+$/.test(text) ? escaped : `"${escaped}"`;
}
