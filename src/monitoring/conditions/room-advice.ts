/** Says what holds a node's memory or disk during an outage, and what gives it room (`src/docs/outages.md`). */
import type { BacklogOutlook, ReportedStatus } from '../../base/node-status.ts';
import { plural } from '../../base/quantity.ts';
import { DOWN_STATES } from '../broken-links.ts';
import { bytes, isNumber, numberOf, text } from '../status-fields.ts';
import { type Finding, finding } from './kinds.ts';
import { RESUME, rebalanceAdvice } from './rebalance-advice.ts';

const OUTLOOKS: ReadonlyMap<unknown, string> = new Map(
  Object.entries({
    excusal: 'they are dropped automatically once the outage has lasted for --excuse-after',
    disabled: 'they stay, because --excuse-after is 0',
    'no-majority': 'they stay, because too few other replicas are up',
    move: 'they stay until their slots have moved',
    link: 'they stay until the link works again',
    room: 'they stay until the full members have room',
  } satisfies Record<BacklogOutlook, string>),
);

/** A small backlog is normal during a restart, and matters only to a node that is low on room. */
export function backlogFindings(status: ReportedStatus): Finding[] {
  const { backlog } = status;
  const isLow = [status.memory, status.disk].some((each) => each?.state === 'low' || each?.state === 'full');
  if (backlog === undefined || !(isLow || backlog.isLarge === true)) return [];
  const { members = [], tombstones, hints, memoryBytes, outlook } = backlog;
  const kept = `${plural(numberOf(tombstones), 'tombstone')} and ${plural(numberOf(hints), 'hint')}`;
  const size = isNumber(memoryBytes) ? ` (about ${bytes(memoryBytes)} of memory)` : '';
  const problem = `${kept}${size} wait for ${members.join(', ')}; ${OUTLOOKS.get(outlook) ?? text(outlook)}`;
  return [finding('backlog', problem, `bring ${members.join(', ')} back into service`)];
}

/**
 * While tombstones wait, a delete frees its value on disk, but no memory. A new node gets no data while a member is absent.
 * @param otherwise a step that helps in any case.
 */
export function roomAdvice(status: ReportedStatus, resource: 'disk' | 'memory', otherwise: string): string {
  const absent = absentMembers(status).join(', ');
  const { backlog } = status;
  const full = backlog?.full ?? [];
  const down = backlog?.members?.filter((name) => !full.includes(name));
  if (full.length > 0 && down?.length === 0) {
    // Nodes tend to fill up together, and then a small backlog is not the cause.
    if (backlog?.isLarge === true) return `make room on ${full.join(', ')}, or ${otherwise}`;
  } else if (backlog !== undefined && (resource === 'memory' || backlog.isLarge === true)) {
    if (absent === '') return `${rebalanceAdvice(status, 'wait for the rebalance')}, or ${otherwise}`;
    const step = backlog.outlook === 'link' ? 'repair the link to' : 'restart or remove';
    return `${step} ${down?.join(', ') ?? absent}, or ${otherwise}`;
  }
  const step = ownStep(status, resource);
  if (absent === '' && status.move?.isPaused === true) return `${step}, ${otherwise}, or ${RESUME}`;
  if (absent === '') return `${step}, ${otherwise}, or add a node`;
  return `${step}, or ${otherwise}; a new node would wait for ${absent}`;
}

function ownStep({ eviction }: ReportedStatus, resource: string): string {
  if (eviction?.outlook === 'exhausted') return 'delete keys that cannot be evicted';
  const isEvicting = eviction?.outlook === 'working' && eviction.resource === resource;
  return isEvicting ? 'write more slowly while eviction makes room' : 'delete keys';
}

/** The members for which a move would wait. */
function absentMembers({ members = [] }: ReportedStatus): string[] {
  return members
    .filter(({ share, leaving }) => share !== 0 && leaving !== 'dead')
    .filter(({ state, absence }) => absence !== undefined || DOWN_STATES.some((down) => down === state))
    .map(({ name }) => text(name));
}
