/**
 * Moves the members' hybrid clocks durably past a version time of another cluster. A restore does this first, because
 * the fencing token of a lock is a version time, and a lock that is free has no record that could raise the next one.
 */
import { definite, KvError } from '../../base/errors.ts';
import type { PeerLink } from '../../links/peer-link.ts';
import { CLOCK_LEAP_MS } from '../../version/version.ts';
import { handle, peerRpc, type RpcHandler } from '../../wire/peer-rpc.ts';
import * as s from '../../wire/schema.ts';
import type { ClusterParts } from './parts.ts';

type Clocks = Pick<ClusterParts, 'hybridClock'>;

const HOUR_MS = 3_600_000;
/** Members ignore times that are more than a day ahead of their wall clocks. The margin is for members that lag. */
const AHEAD_MS_MAX = CLOCK_LEAP_MS - HOUR_MS;
const TIMEOUT_MS = 5000;

export const ADVANCE_CLOCK = peerRpc('ADVANCE_CLOCK', 0x74, {
  request: s.map({ time: s.count }),
  reply: s.empty,
});

/**
 * @returns the members that are down. They learn the time from their peers when they return.
 * @throws KvError `TOO_LARGE` if the time is too far ahead, before any clock has moved. `CLOCK_NOT_READY` until it is
 *   durable on all other members.
 */
export async function advanceClocks(
  parts: Clocks & Pick<ClusterParts, 'peers'>,
  time: number,
): Promise<string[]> {
  const links = [...parts.peers.links()];
  const live = links.filter(({ isLive }) => isLive);
  const unreached = links.filter(({ isLive }) => !isLive).map(({ name }) => name);
  if (!isObservable(parts, time) && !parts.hybridClock.isDurablyPast(time)) {
    const aheadMs = parts.hybridClock.leadMs(time);
    const cause = `the version time is ${Math.floor(aheadMs / HOUR_MS)} hours ahead of this cluster's clock`;
    throw definite('TOO_LARGE', `${cause}, and the limit is ${AHEAD_MS_MAX / HOUR_MS} hours`);
  }
  parts.hybridClock.observe(time);
  await Promise.all(live.map((link) => advancePeer(link, time)));
  advanceOwn(parts, time);
  return unreached;
}

export function clockAdvanceHandler(parts: Clocks): RpcHandler {
  return handle(ADVANCE_CLOCK, ({ time }) => {
    advanceOwn(parts, time);
    return {};
  });
}

/** Whether the members' clocks would follow this version time. */
export function isObservable({ hybridClock }: Clocks, time: number): boolean {
  return hybridClock.leadMs(time) <= AHEAD_MS_MAX;
}

function advanceOwn(parts: Clocks, time: number): void {
  requireObserved(parts, time);
  requireDurablyPast(parts, time);
}

/** Advances this node's clock. @throws KvError `TOO_LARGE` */
export function requireObserved({ hybridClock }: Clocks, time: number): void {
  hybridClock.observe(time);
  if (hybridClock.current() < time)
    throw definite('TOO_LARGE', "the version time is more than a day ahead of this node's clock");
}

/** @throws KvError `CLOCK_NOT_READY` */
export function requireDurablyPast({ hybridClock }: Clocks, time: number): void {
  if (!hybridClock.isDurablyPast(time))
    throw definite('CLOCK_NOT_READY', 'this node is still storing its new version time');
}

async function advancePeer(link: PeerLink, time: number): Promise<void> {
  try {
    await link.call(ADVANCE_CLOCK, { time }, TIMEOUT_MS);
  } catch (error) {
    if (!(error instanceof KvError)) throw error;
    throw definite(
      error.code === 'TOO_LARGE' ? error.code : 'CLOCK_NOT_READY',
      `${link.name}: ${error.message}`,
    );
  }
}
