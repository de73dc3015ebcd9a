/** The words and figures that summarize an overview. */
import type { Condition } from '../../../../src/base/condition.ts';
import { formatDuration } from '../../../../src/base/duration.ts';
import type { Overview, OverviewMember, Verdict } from '../../../../src/base/overview.ts';
import { formatBytes, formatCount, plural } from '../../../../src/base/quantity.ts';
import { formatLatency, formatRate, NO_VALUE } from '../../live/figures.ts';

const SLOT_COUNT = 4096;

export const VERDICT_TITLES: Readonly<Record<Verdict['level'], string>> = {
  healthy: 'Healthy',
  warning: 'Healthy, with warnings',
  degraded: 'Degraded',
  unavailable: 'Keys are unavailable',
};

export function toleranceSentence({
  tolerates,
  slotsUnavailable,
}: Pick<Overview, 'tolerates' | 'slotsUnavailable'>): string {
  if (slotsUnavailable > 0)
    return `${formatCount(slotsUnavailable)} of ${formatCount(SLOT_COUNT)} slots ${slotsUnavailable === 1 ? 'has' : 'have'} too few replicas for reads or writes.`;
  if (tolerates === 0) return 'Every key is available, but one more failure can make keys unavailable.';
  return `Every key stays available if any ${tolerates === 1 ? 'one member fails' : `${tolerates} members fail`}.`;
}

export interface AdviceLink {
  readonly view: 'operations' | 'events';
  readonly label: string;
}

/** The advice is worded for kvcli too. These are its steps that the console can take. */
const ADVICE_LINKS: readonly (AdviceLink & { readonly step: RegExp })[] = [
  { step: /"kvcli cluster resume"/, view: 'operations', label: 'Resume in Operations' },
  {
    step: /"kvcli cluster remove |\brestart or remove /,
    view: 'operations',
    label: 'If it is lost, remove it in Operations',
  },
  { step: /"kvcli events"/, view: 'events', label: 'See Events' },
];

export function adviceLinks({ advice }: Pick<Condition, 'advice'>): readonly AdviceLink[] {
  return ADVICE_LINKS.filter(({ step }) => step.test(advice));
}

export interface Figure {
  readonly label: string;
  readonly value: string;
  readonly note: string;
}

export function keyFigures({
  tolerates,
  cluster,
  members,
  traffic,
  atMs,
  lastMomentAtMs,
}: Overview): Figure[] {
  const { requestsPerSecond, errorsPerSecond, p50Ms, p99Ms } = traffic.series.all;
  const window = `last ${traffic.stepMs / 1000} s`;
  const sizes = members.flatMap(({ dataBytes }) => dataBytes ?? []);
  const replicas = Math.min(cluster.replicas, members.filter(({ share }) => share > 0).length);
  const quorum = (configured: number): number =>
    configured === 0 ? Math.floor(replicas / 2) + 1 : Math.min(configured, replicas);
  const p50 = p50Ms.at(-1) ?? undefined;
  return [
    {
      label: 'Failures tolerated',
      value: String(tolerates),
      note: `${plural(replicas, 'replica')}, R ${quorum(cluster.readQuorum)}, W ${quorum(cluster.writeQuorum)}`,
    },
    { label: 'Requests per second', value: formatRate(requestsPerSecond.at(-1)), note: window },
    { label: 'Errors per second', value: formatRate(errorsPerSecond.at(-1)), note: window },
    {
      label: 'p99 latency',
      value: formatLatency(p99Ms.at(-1)),
      note: p50 === undefined ? window : `${window}, p50 ${formatLatency(p50)}`,
    },
    {
      label: 'Data on disk',
      value: sizes.length === 0 ? NO_VALUE : formatBytes(sizes.reduce((sum, size) => sum + size)),
      note: sizes.length === 0 ? 'not reported' : `all replicas on ${plural(sizes.length, 'member')}`,
    },
    {
      label: 'Backup age',
      value: lastMomentAtMs === undefined ? NO_VALUE : formatDuration(Math.max(0, atMs - lastMomentAtMs)),
      note: lastMomentAtMs === undefined ? 'no continuous backup' : 'last recoverable moment',
    },
  ];
}

/** All members in their order if they fit. Otherwise those with a problem or a pending change come first. */
export function notableMembers(members: readonly OverviewMember[], limit: number): readonly OverviewMember[] {
  if (members.length <= limit) return members;
  const rank = ({ state, change, disk, memory }: OverviewMember): number => {
    if (state !== 'serving') return 0;
    const isShort = [disk, memory].some((space) => space !== undefined && space.state !== 'ok');
    return isShort ? 1 : change === undefined ? 3 : 2;
  };
  return members.toSorted((a, b) => rank(a) - rank(b)).slice(0, limit);
}
