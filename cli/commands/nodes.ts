/** Selects and queries the nodes for an operator command: the node given with -h, or every member. */
import { KvError, messageOf } from '../../src/base/errors.ts';
import { reasonIn } from '../../src/base/network-errors.ts';
import { type ReportedStatus, readStatus } from '../../src/base/node-status.ts';
import { isLoginRefusal } from '../../src/client/transport/login.ts';
import { byName, type NodeReport, text } from '../../src/monitoring/status-fields.ts';
import type { CliClient } from '../client.ts';
import { viewError } from '../output/error-view.ts';
import { readOptions, type Session } from '../session.ts';

/** The share of the default timeout after which a command goes on without a member's status. */
export const MEMBER_TIMEOUT_SHARE = 1 / 2;

/** Leaves a node that gathers a report the time to give up on a member. */
const REPORT_TIMEOUT_MS = 5000;

/** Errors after which the next -h address is tried. */
const UNREACHABLE_CODES: ReadonlySet<string> = new Set([
  'CONNECT_FAILED',
  'CONNECTION_LOST',
  'TIMEOUT',
  'PROTOCOL',
]);

export interface NamedNode {
  readonly name: string;
  readonly address: string;
}

/** Runs the request against the first -h address that responds. @throws the error from the last address. */
export async function queryFirstHost<T>(
  session: Session,
  request: (client: CliClient, host: string) => Promise<T>,
): Promise<T> {
  const client = await session.client();
  const last = session.hosts.length - 1;
  for (const [i, host] of session.hosts.entries()) {
    try {
      return await request(client, host);
    } catch (error) {
      if (i === last || !(isUnreachable(error) || isRefused(error))) throw error;
    }
  }
  throw new Error('assertion failed: the session has no hosts');
}

/** Requests a report that one node gathers from all members. */
export function queryReport<T>(
  session: Session,
  request: (client: CliClient, host: string, options: ReturnType<typeof readOptions>) => Promise<T>,
): Promise<T> {
  const options = { timeoutMs: REPORT_TIMEOUT_MS, ...readOptions(session.settings, session.signal) };
  return queryFirstHost(session, (client, host) => request(client, host, options));
}

export function isUnreachable(error: unknown): boolean {
  return error instanceof KvError && UNREACHABLE_CODES.has(error.code);
}

/** Whether the node refused the login. Another node may accept it, while a new password reaches the nodes one by one. */
export function isRefused(error: unknown): boolean {
  return error instanceof KvError && isLoginRefusal(error);
}

/** The status of the node given with -h. */
export function statusOfFirstHost(session: Session): Promise<ReportedStatus> {
  const options = readOptions(session.settings, session.signal);
  return queryFirstHost(session, (client, host) => client.status(host, options)).then(readStatus);
}

/** The members listed in a status, in natural name order. */
export function membersOf(status: ReportedStatus): NamedNode[] {
  const members = (status.members ?? []).filter(({ address }) => typeof address === 'string');
  return byName(members).map(({ name, address }) => ({ name: text(name), address: text(address) }));
}

/** Fetches the status of these nodes concurrently. A node's failure becomes the `problem` of its report. */
export async function reportsOf(session: Session, nodes: readonly NamedNode[]): Promise<NodeReport[]> {
  const client = await session.client();
  const { timeoutMs = client.timeoutMs * MEMBER_TIMEOUT_SHARE } = session.settings;
  const options = { timeoutMs, signal: session.signal };
  return Promise.all(
    nodes.map(async ({ name, address }) => {
      try {
        return { name, address, status: readStatus(await client.status(address, options)) };
      } catch (error) {
        return { name, address, problem: shortProblem(error) };
      }
    }),
  );
}

/** Every member of the cluster, in natural name order. */
export async function allMembers(session: Session): Promise<NamedNode[]> {
  const client = await session.client();
  const { members } = await client.ring();
  return byName(members).map(({ name, address }) => ({ name, address }));
}

/** Reports that a request failed on one of several members. */
export function reportFailure({ output, settings }: Session, { name }: NamedNode, error: unknown): void {
  const { code, definite, advice } = viewError(error, 'reads');
  const message = shortProblem(error);
  output.note(
    settings.json
      ? JSON.stringify({ node: name, error: { code, message, definite, advice } })
      : `${name}: ${message}`,
  );
}

/** The underlying cause of an error, without the client library's "no node can be reached" wrapper. */
export function shortProblem(error: unknown): string {
  const cause = error instanceof Error ? error.cause : undefined;
  return reasonIn(messageOf(cause instanceof KvError ? cause : error));
}
