/** Condenses a member's status into the fields of an `OverviewMember`. A field that the status lacks is left out. */

import type { ReportedPart, ReportedStatus } from '../base/node-status.ts';
import type { OverviewMember, SpaceState } from '../base/overview.ts';
import { isEvicting } from './eviction-status.ts';
import { isNumber, numberOf, releaseOf, text } from './status-fields.ts';

export function reportedFields(status: ReportedStatus): Partial<OverviewMember> {
  const version = releaseOf(status);
  const { uptimeMs, disk, memory, hints, sync, requests } = status;
  const { slots, repair } = status.antiEntropy ?? {};
  const { diskBytes } = status.storage ?? {};
  return {
    ...(version !== undefined && { version }),
    ...(isNumber(uptimeMs) && { uptimeMs }),
    ...(isNumber(diskBytes) && { dataBytes: diskBytes }),
    ...(disk && { disk: { ...numbers(disk, 'freeBytes', 'totalBytes'), state: spaceState(disk) } }),
    ...(memory && { memory: memoryOf(memory) }),
    ...(isEvicting(status) && { evicting: true }),
    ...(hints && { hints: hintsOf(hints) }),
    ...(slots && { slots: numbers(slots, 'replicated', 'inSync', 'divergent') }),
    ...(repair && {
      repair: { peer: repair.peer ?? '', ...numbers(repair, 'done', 'comparisons') },
    }),
    ...(sync && {
      sync: {
        ...numbers(sync, 'slots', 'slotsLeft'),
        etaMs: sync.etaMs ?? null,
        problem: sync.problem ?? '',
      },
    }),
    ...(requests && { requests: numbers(requests, 'reads', 'writes', 'failures') }),
  };
}

function memoryOf(memory: ReportedPart<'memory'>): NonNullable<OverviewMember['memory']> {
  const limitBytes = numberOf(memory.limitBytes);
  const usedBytes = numberOf(limitBytes > 0 ? memory.usedBytes : memory.rssBytes);
  const capacity = numberOf(memory.capacityKeys) > 0 && numbers(memory, 'keys', 'capacityKeys');
  return { usedBytes, limitBytes, ...capacity, state: spaceState(memory) };
}

function hintsOf(hints: ReportedPart<'hints'>): NonNullable<OverviewMember['hints']> {
  const targets = (hints.targets ?? [])
    .map((one) => ({ target: text(one.target), hints: numberOf(one.hints), draining: one.draining === true }))
    .filter((one) => one.hints > 0);
  return { ...numbers(hints, 'hints', 'replayed'), targets };
}

function numbers<Name extends string>(
  map: { readonly [K in NoInfer<Name>]?: number | undefined },
  ...names: readonly Name[]
): Record<Name, number> {
  return Object.fromEntries(names.map((name) => [name, numberOf(map[name])])) as Record<Name, number>;
}

function spaceState({ state }: ReportedPart<'disk' | 'memory'>): SpaceState {
  return state === 'low' || state === 'full' ? state : 'ok';
}
