/** Finds the broken links between running members in their statuses, and summarizes them. */
import { reasonIn } from '../base/network-errors.ts';
import type { ReportedMember } from '../base/node-status.ts';
import { plural } from '../base/quantity.ts';
import { byName, compareNames, type NodeReport, text } from './status-fields.ts';

/**
 * The reason is derived from the message. The first match wins, because the
 * message for a wrong secret also mentions TLS.
 */
const REASONS = [
  ['secret', /cluster secret|peer login/],
  // A proxy in front of a dead node accepts the connection, and closes it during the TLS handshake.
  ['network', /ECONNRESET|EPIPE|socket disconnected|connection was closed/],
  ['tls', /\bTLS\b/],
  ['network', /^$|\b(connection|not connected|reconnected|timed out|heartbeat|E[A-Z_]{4,})\b/],
] as const;

/** `other` includes a peer of another cluster, or with another identity. */
export type LinkReason = (typeof REASONS)[number][0] | 'other';

/** One member's view of a link. The other end may not have noticed the failure yet. */
export interface BrokenLink {
  readonly from: string;
  readonly to: string;
  readonly reason: LinkReason;
  readonly problem: string;
}

/** The states of a member that is not alive. */
export const DOWN_STATES = ['faulty', 'suspect', 'unreachable'];

const LINES_MAX = 5;

/** Undefined if the link works or is not reported. */
export function brokenLinkReason({ reachable, problem = '' }: ReportedMember): LinkReason | undefined {
  if (reachable !== false) return undefined;
  return REASONS.find(([, pattern]) => pattern.test(problem))?.[0] ?? 'other';
}

/**
 * A member that is down explains its own links, so they are left out. A failure of TLS or the secret shows that the
 * member runs, even if it has also kept its status from being fetched.
 * @returns network failures last: the end that was refused knows why, and the other may see only a closed connection.
 */
export function brokenLinks(reports: readonly Pick<NodeReport, 'name' | 'status'>[]): BrokenLink[] {
  const running = byName(reports).filter(
    ({ status }) => status?.state === 'serving' || status?.state === 'syncing',
  );
  const names = new Set(running.map(({ name }) => name));
  const links = running.flatMap(({ name: from, status }) =>
    (status?.members ?? []).flatMap((member) => {
      const [to, reason] = [text(member.name), brokenLinkReason(member)];
      if (reason === undefined || !(names.has(to) || reason === 'tls' || reason === 'secret')) return [];
      return { from, to, reason, problem: reasonIn(member.problem || 'not responding') };
    }),
  );
  return links.sort((a, b) => Number(a.reason === 'network') - Number(b.reason === 'network'));
}

/** Such as `n3 cannot reach n1, n2 (TLS)`. Each pair appears once, under the member with the most broken links. */
export function brokenLinkGroups(links: readonly BrokenLink[]): { line: string; reason: LinkReason }[] {
  const pairs = new Map<string, BrokenLink>();
  for (const link of links) {
    const pair = [link.from, link.to].sort().join(' ');
    if (!pairs.has(pair)) pairs.set(pair, link);
  }
  const left = new Set(pairs.values());
  const lines: { line: string; reason: LinkReason }[] = [];
  while (left.size > 0 && lines.length < LINES_MAX) {
    const { name, label, shared } = largestGroup(left);
    const peers = shared.map(({ from, to }) => (from === name ? to : from)).sort(compareNames);
    lines.push({ line: `${name} cannot reach ${peers.join(', ')} (${label})`, reason: shared[0]!.reason });
    for (const link of shared) left.delete(link);
  }
  return left.size === 0
    ? lines
    : [...lines, { line: plural(left.size, 'more broken link'), reason: 'other' }];
}

export function brokenLinkLines(links: readonly BrokenLink[]): string[] {
  return brokenLinkGroups(links).map(({ line }) => line);
}

/** The links that have one end and the reason in common. */
interface Group {
  readonly name: string;
  readonly label: string;
  readonly shared: BrokenLink[];
}

function largestGroup(links: Iterable<BrokenLink>): Group {
  const groups = new Map<string, Group>();
  for (const link of links) {
    const label = { tls: 'TLS', secret: 'secret', network: 'network', other: link.problem }[link.reason];
    for (const name of [link.from, link.to]) {
      const key = `${name} ${label}`;
      const group = groups.get(key) ?? { name, label, shared: [] };
      group.shared.push(link);
      groups.set(key, group);
    }
  }
  return [...groups.values()].reduce((a, b) => (b.shared.length > a.shared.length ? b : a));
}
