/** What the deployment files have in common: a node's ports and credentials, and the settings of the cluster and its clients. */
import { sentinelLoginNote, sentinelSettings } from '../text/sentinel-settings.ts';
import { shellWord } from '../text/shell-word.ts';
import { instructions } from './file-text.ts';

/** The nodes that form a cluster. Fewer could not survive the loss of one. */
export const FOUNDERS = 3;
/** Placement is designed for about this many nodes. */
export const NODES_MAX = 100;
export const PORT = 7400;
export const HTTP_PORT = 8400;
/** For Redis clients in cluster mode. */
export const CLUSTER_PORT = 9400;
/** A node gives two thirds of its open files to clients. */
export const OPEN_FILES = 65_536;
/** A graceful shutdown takes a few seconds, and longer on a slow disk. */
export const STOP_SECONDS = 60;
/** The id of the user and group `node` in the official Node.js images. */
export const IMAGE_USER_ID = 1000;
export const IMAGE_DATA = '/data';

export type Environment = Readonly<Record<string, string>>;

/** A file that a node needs, and the kvd option that names it. */
export interface Credential {
  readonly file: string;
  readonly flag: string;
  readonly variable: string;
}

const SECRETS: readonly Credential[] = [
  { file: 'cluster-secret', flag: '--cluster-secret-file', variable: 'QUORAL_CLUSTER_SECRET_FILE' },
  { file: 'password', flag: '--password-file', variable: 'QUORAL_PASSWORD_FILE' },
];
/** Named as `kvcli tls init` names them. */
const CERTIFICATES: readonly Credential[] = [
  { file: 'node.pem', flag: '--tls-cert', variable: 'QUORAL_TLS_CERT' },
  { file: 'node-key.pem', flag: '--tls-key', variable: 'QUORAL_TLS_KEY' },
  { file: 'ca.pem', flag: '--tls-ca', variable: 'QUORAL_TLS_CA' },
];

export function credentials(tls: boolean): readonly Credential[] {
  return tls ? [...SECRETS, ...CERTIFICATES] : SECRETS;
}

export function credentialEnvironment(directory: string, tls: boolean): Environment {
  return Object.fromEntries(credentials(tls).map(({ file, variable }) => [variable, `${directory}/${file}`]));
}

/**
 * A shell command, over several lines, that creates the credentials in a new directory. It stops if the directory exists,
 * so a second run cannot replace the credentials of a running cluster.
 * @param tlsHosts the names for a trial certificate; undefined without TLS.
 */
export function createCredentials(directory: string, tlsHosts: readonly string[] | undefined): string[] {
  const steps = [
    `mkdir -m 700 ${directory}`,
    ...SECRETS.map(({ file }) => `kvcli secret new > ${directory}/${file}`),
    ...(tlsHosts === undefined
      ? []
      : [`kvcli tls init ${directory} --hosts ${shellWord(tlsHosts.join(','))}`]),
  ];
  return steps.map((step, i) => `${i === 0 ? '' : '  '}${step}${i < steps.length - 1 ? ' &&' : ''}`);
}

/** kvcli and the options that log it in with the credentials in `directory`. */
export function kvcliCommand(directory: string, tls: boolean, address?: string): string {
  const host = address === undefined ? '' : ` -h ${shellWord(address)}`;
  const trust = tls ? ` --tls-ca ${directory}/ca.pem` : '';
  return `kvcli${host} --password-file ${directory}/password${trust}`;
}

/** The kvcli command that waits until the cluster has formed. */
export function healthCommand(directory: string, tls: boolean, members: number, address?: string): string {
  return `${kvcliCommand(directory, tls, address)} health --wait 5m --members ${members}`;
}

/**
 * The same on every node. The first {@link FOUNDERS} nodes form one cluster in any start order. Any other node, and one with
 * an empty disk, joins through them, so adding nodes changes nothing for those that run.
 */
export function clusterEnvironment(addresses: readonly string[]): Environment {
  return {
    QUORAL_JOIN: addresses.slice(0, FOUNDERS).join(','),
    QUORAL_BOOTSTRAP_EXPECT: String(FOUNDERS),
    QUORAL_DISCONNECT_WHEN_CUT_OFF: 'true',
  };
}

function clusterAddressOf(address: string): string {
  return address.replace(/\d+$/, (port) => String(Number(port) - PORT + CLUSTER_PORT));
}

/**
 * The comment at the end of a file. It is apart from the instructions at the top, whose indented lines are a shell script.
 * @param place where the advertised addresses can be reached.
 */
export function clientComment(addresses: readonly string[], place: string, tls: boolean): string {
  return instructions(
    [
      `Redis clients ${place} can use cluster mode with these addresses:`,
      addresses.slice(0, FOUNDERS).map(clusterAddressOf).join(','),
    ],
    ['In Sentinel mode, they fail over with these settings:', ...sentinelSettings(addresses)],
    [sentinelLoginNote(tls)],
  );
}
