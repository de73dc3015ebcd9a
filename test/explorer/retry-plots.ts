/**
 * Plots in which one attempt of a library operation arrives long after another one has taken effect, or has been answered. In between
 * the cluster gets every chance to forget the operation.
 */
import { HEDGED_MS, type Plot } from './plots.ts';
import { type Script, scripted } from './retry-script.ts';
import type { World } from './world.ts';

/** Rounds of appends through all replicas at once, after which they forward to the first one. */
const CONTENDED_ROUNDS = 6;
/** Until a node stops waiting for the replica to which it has forwarded a command. */
const FORWARDING_TIMEOUT_MS = 900;

/** The first attempt is held while a retry completes the operation. */
function overtaken(s: Script, operation?: string): string[] {
  return [...s.call(operation), ...s.retry(), ...s.complete()];
}

/** The held attempt arrives. */
function arriving(s: Script, plot: string, ...conditions: readonly string[]): string[] {
  return [[`point ${plot} held:${s.library}`, ...conditions].join(' '), ...s.run(0)];
}

/** The first attempt arrives after its retry has been answered, and after whatever else happened to the key. */
export const lateFirstAttempt: Plot = scripted((s) => [
  ...s.anyWrite(),
  ...overtaken(s),
  ...s.anyInterlude(),
  ...s.anyWrite(),
  ...arriving(s, 'late-first-attempt'),
]);

/** The first attempt runs, and its reply is delayed or lost. The retry arrives late, before or after that reply. */
export const lateRetry: Plot = scripted((s) => [
  ...s.anyWrite(),
  ...s.call(),
  ...s.run(0),
  ...s.retry(),
  ...s.pick([[], [`reply ${s.library} 0`]]),
  ...s.pick([() => [], () => s.anyInterlude()])(),
  ...s.anyWrite(),
  ...arriving(s, 'late-retry'),
  ...s.complete(),
]);

/** The first attempt arrives when the key was deleted and its tombstone collected, and perhaps after all replicas restarted. */
export const lateAfterCollection: Plot = scripted((s) => [
  ...overtaken(s, 'append'),
  ...s.collect(),
  ...s.pick([[], s.owners.flatMap((owner) => s.restart(owner))]),
  ...arriving(s, 'late-after-collection', `gone:${s.key}`),
]);

/** The same, after every replica was wiped and rebuilt, one after the other. */
export const lateAfterWipes: Plot = scripted((s) => [
  ...overtaken(s, 'append'),
  ...s.collect(),
  ...s.owners.flatMap((owner) => [...s.wipe(owner), `until well:${owner}`]),
  ...s.pick([[], s.owners.flatMap((owner) => s.restart(owner))]),
  ...arriving(s, 'late-after-wipes', `gone:${s.key}`),
]);

/** The first attempt arrives when the key, or only the memory of its tombstone, has moved to a node that never had it. */
export const lateAfterMove: Plot = scripted((s, { ownership }) => {
  const [owner, next] = s.owners;
  if (ownership.isChanging || next === undefined) return [];
  return [
    `change ${next} replicas 1`,
    `until alone:${owner}:${s.key}`,
    'until settled',
    ...overtaken(s, 'append'),
    ...s.pick([[], s.collect()]),
    `change ${next} weight ${owner} 0`,
    `until voteless:${owner}:${s.key}`,
    'until settled',
    ...arriving(s, 'late-after-a-move', `voteless:${owner}:${s.key}`),
  ];
});

/** An operation that changes nothing after the steps `before`, and would change something after the steps `after`. */
function conditional(s: Script): { operation: string; before: string[]; after: string[] } {
  const present = s.pick([s.request('set'), s.request('append'), s.byOther('append')]);
  const absent = s.pick([s.request('delete'), s.byOther('getAndDelete')]);
  return s.pick([
    { operation: 'getAndDelete', before: absent, after: present },
    { operation: 'setIfAbsent', before: present, after: absent },
  ]);
}

/** The retry changes nothing. The first attempt arrives when it would change something. */
export const lateAfterNoChange: Plot = scripted((s) => {
  const { operation, before, after } = conditional(s);
  return [...before, ...overtaken(s, operation), ...after, ...arriving(s, 'late-after-no-change')];
});

/** The first attempt changes nothing, and its reply comes when the library has sent a retry. That arrives when it would change something. */
export const lateReply: Plot = scripted((s) => {
  const { operation, before, after } = conditional(s);
  return [
    ...before,
    ...s.call(operation),
    ...s.run(0),
    ...s.retry('wait'),
    `reply ${s.library} 0`,
    ...after,
    ...arriving(s, 'late-reply'),
    ...s.complete(),
  ];
});

/** The first attempt arrives when its receipt is gone: acknowledged by the next request, or evicted by a node whose clock differs. */
export const lateAfterReceipt: Plot = scripted((s) => [
  ...overtaken(s, 'append'),
  ...s.pick([
    [...s.call('append'), ...s.complete()],
    s.owners.flatMap((owner) => s.request('append', owner)),
  ]),
  ...arriving(s, 'late-after-its-receipt'),
]);

/** A plain write replaces the record of the first attempt at once, while clocks are still below its stamp. Then the retry runs. */
export const overwrittenAtOnce: Plot = scripted((s) => {
  const node = s.pick(s.owners);
  return [
    // After an append of its own, the node can take the fast path.
    ...s.request(s.pick(['set', 'append']), node),
    'pass 20',
    ...s.call('append'),
    ...s.run(0, node, 0.5),
    ...s.request('set', node),
    ...s.retry('reset'),
    `point overwritten-at-once held:${s.library}`,
    ...s.complete(),
  ];
});

/** An append runs at a node that is no replica, and its record reaches only the first replica. */
function proposedToOne(s: Script, coordinator: string): string[] {
  return [
    ...s.call('append'),
    `attempt ${s.library} 0 ${coordinator}`,
    ...s.owners.flatMap((owner) => [`message ${coordinator} ${owner}`, `log ${owner}`]),
    ...s.owners.slice(1).map((owner) => `hold ${coordinator} ${owner}`),
    'pass 5',
  ];
}

function nonReplica({ members }: World, owners: readonly string[]): string | undefined {
  return owners.length === 3 ? members.find(({ name }) => !owners.includes(name))?.name : undefined;
}

/** A delayed read repair brings back a tombstone from before the operation, after a later one was collected. Then the first attempt arrives. */
export const lateAfterOldTombstone: Plot = scripted((s, world) => {
  const reader = nonReplica(world, s.owners);
  if (reader === undefined) return [];
  const [first, behind, third] = s.owners as [string, string, string];
  return [
    ...s.request('set', first),
    `hold ${first} ${behind}`,
    ...s.request('delete', first),
    `hold ${third} ${reader}`,
    s.request('get', reader)[0]!,
    `until repairing:${reader}:${behind}`,
    `hold ${reader} ${behind}`,
    `release ${third} ${reader}`,
    `pass ${2 * HEDGED_MS}`,
    ...s.call('append'),
    ...s.retry('reset'),
    ...s.complete(first),
    // A replica that had promised the append's ballot would refuse the old tombstone.
    ...s.request('delete', third),
    `release ${first} ${behind}`,
    ...s.collect(first),
    `point late-after-an-old-tombstone held:${s.library} gone:${s.key} repairing:${reader}:${behind}`,
    `release ${reader} ${behind}`,
    'pass 1',
    ...s.run(0, behind),
  ];
});

/** The retry finds its receipt in a record that only one replica has. */
export const receiptAtOneReplica: Plot = scripted((s, world) => {
  const coordinator = nonReplica(world, s.owners);
  if (coordinator === undefined) return [];
  return [
    ...proposedToOne(s, coordinator),
    ...s.retry('wait'),
    `point receipt-at-one-replica held:${s.library} running:${s.library}`,
    ...s.complete(s.owners[0]),
    ...s.owners.map((owner) => `release ${coordinator} ${owner}`),
  ];
});

/** A read commits the record that only one replica had, and others overwrite it. Its coordinator cannot learn the outcome. */
export const outcomeUnknown: Plot = scripted((s, world) => {
  const coordinator = nonReplica(world, s.owners);
  if (coordinator === undefined) return [];
  const [first, second, third] = s.owners as [string, string, string];
  return [
    ...proposedToOne(s, coordinator),
    `hold ${first} ${third}`,
    ...s.request('get', first),
    `pass ${HEDGED_MS}`,
    ...s.request('set', second),
    ...s.request('append', second),
    // Either replica could tell the outcome, so both must lose the proposal.
    `crash ${third} stored`,
    `release ${coordinator} ${third}`,
    // It votes only once it has heard from all its peers.
    `release ${first} ${third}`,
    `start ${third}`,
    'pass 200',
    `crash ${second} stored`,
    `point outcome-unknown running:${s.library}`,
    `release ${coordinator} ${second}`,
    ...s.complete(coordinator),
    `start ${second}`,
  ];
});

/** A node forwards a Redis command on a contended key, gets no reply, and runs it itself. Then the forwarded attempt arrives. */
export const lateForwarded: Plot = scripted((s, world) => {
  const [first, second] = s.owners;
  if (second === undefined) return [];
  const append = (node: string): string => `redis ${node} ${s.key} ${world.newValue()}`;
  const contention = Array.from({ length: CONTENDED_ROUNDS }, () => [...s.owners.map(append), 'pass 40']);
  return [
    ...contention.flat(),
    `hold ${second} ${first}`,
    append(second),
    `pass ${FORWARDING_TIMEOUT_MS}`,
    ...s.anyWrite(),
    `point late-forwarded-attempt forwarding:${second}:${first}`,
    `release ${second} ${first}`,
    'pass 20',
  ];
});

/** The first attempt runs and its reply is lost. Nodes whose clocks differ evict its receipt before the retry runs. */
export const retryAfterEviction: Plot = scripted((s) => [
  ...s.call('append'),
  ...s.run(0),
  ...s.owners.flatMap((owner) => s.request('append', owner)),
  ...s.retry('reset'),
  `point retry-after-eviction held:${s.library}`,
  ...s.complete(),
]);
