/** The conditions that only several statuses show together: which requests fail, and which links are broken. */
import { SLOT_COUNT } from '../../ring/slot.ts';
import { type BrokenLink, brokenLinkGroups, type LinkReason } from '../broken-links.ts';
import type { Availability, Shortfall } from '../failure-tolerance.ts';
import { byName, type NodeReport } from '../status-fields.ts';
import { type Finding, finding } from './kinds.ts';

const LINK_ADVICE: Readonly<Record<LinkReason, string>> = {
  network: 'they are running, so repair the network between them',
  tls: 'correct their certificates',
  secret: 'give them the same cluster secret',
  other: 'read the logs of both',
};

/** @param availability undefined without the configuration. Each node then speaks for itself. */
export function requestFindings(
  reports: readonly NodeReport[],
  availability: Availability | undefined,
): Finding[] {
  const findings = [quorumFinding(reports, availability), roomFinding(reports, availability)];
  return findings.flatMap((each) => (each === undefined ? [] : { ...each, member: null }));
}

function quorumFinding(
  reports: readonly NodeReport[],
  availability: Availability | undefined,
): Finding | undefined {
  const { linked, worst } = availability ?? {};
  if (linked !== undefined && linked.slotsUnavailable > 0) {
    // Unless the reports come from the overview, they do not say on which slots a recovering member votes.
    const isCertain = !reports.some(({ status }) => status?.state === 'syncing');
    const keys = !isCertain ? 'some or all' : linked.slotsUnavailable === SLOT_COUNT ? 'all' : 'some';
    return finding(
      'no-quorum',
      `requests fail for ${keys} keys, because too few of their replicas can serve`,
      returnAdvice(availability!.shortfall),
    );
  }
  const cutOff = namesOf(reports, ({ status }) => status?.hasQuorums === false);
  if (cutOff === '' && (worst?.slotsUnavailable ?? 0) === 0) return undefined;
  return finding(
    'no-quorum',
    `requests through ${cutOff || 'some nodes'} fail, because too few replicas can be reached from there`,
    'correct the problems below; until then, send requests to other nodes',
  );
}

function returnAdvice({ names, count }: Shortfall): string {
  // A pause does not stop the catch-up of slots that have moved.
  if (count === 0) return 'wait for the recovery, the resync or the rebalance';
  const share =
    count < names.length ? `at least ${count === 1 ? 'one' : count} of ` : count > 1 ? 'all of ' : '';
  return `bring back ${share}${names.join(', ')}`;
}

function roomFinding(
  reports: readonly NodeReport[],
  availability: Availability | undefined,
): Finding | undefined {
  const slotsFull = availability?.linked.slotsFull ?? 0;
  if (slotsFull === 0) return undefined;
  const full = namesOf(
    reports,
    ({ status }) => status?.disk?.state === 'full' || status?.memory?.state === 'full',
  );
  const problem = `writes of new data fail for ${slotsFull === SLOT_COUNT ? 'all' : 'some'} keys, because too few of their replicas have room`;
  const absent = namesOf(reports, isAbsent);
  return finding(
    'no-room',
    problem,
    `make room on ${full}${absent === '' ? '' : `, or bring back ${absent}`}`,
  );
}

function isAbsent({ status }: NodeReport): boolean {
  return status?.state !== 'serving' && status?.state !== 'syncing';
}

function namesOf(reports: readonly NodeReport[], matches: (report: NodeReport) => boolean): string {
  return byName(reports.filter(matches))
    .map(({ name }) => name)
    .join(', ');
}

export function linkFindings(links: readonly BrokenLink[]): Finding[] {
  return brokenLinkGroups(links).map(({ line, reason }) => ({
    ...finding('link-broken', line, LINK_ADVICE[reason]),
    member: null,
  }));
}
