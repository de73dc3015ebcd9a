/**
 * The failure detector's timing, as pure functions of the cluster size and the local health multiplier.
 *
 * The protocol is SWIM (Das, Gupta, Motivala 2002). Lifeguard (Dadgar, Phillips, Currey 2017) adds two rules:
 * confirmations shorten a suspicion, and an unhealthy node is slower to suspect others. All times are in milliseconds.
 */

/** One member is probed per interval. A shorter interval detects failures sooner and costs more messages. */
export const PROBE_INTERVAL_MS = 1000;

/** After this long, a direct probe is repeated through helpers. It is far above a round trip plus a GC pause. */
export const PROBE_TIMEOUT_MS = 500;

/** The number of helpers for an indirect probe. */
export const INDIRECT_PROBES = 3;

// The suspicion timeouts favour speed, because a false verdict is cheap: routing follows the link heartbeats, and data moves only
// at an operator's request or after `--auto-remove-after`. The table covers 30 simulated clusters of five. It shows how many
// declared a node faulty after a stall of 2 to 6 s, and the time until all members detected a partitioned node (median, worst):
//
// | Suspicion timeout | 2 s | 3 s | 4 s | 6 s | Partition |
// |---|---|---|---|---|---|
// | 1 to 4 s, as here | 2 | 22 | 27 | 29 | 2.8 s, 6.1 s |
// | 3 to 6 s | 0 | 0 | 2 | 27 | 4.8 s, 8.1 s |
// | 4 to 24 s, as in HashiCorp's memberlist | 0 | 0 | 1 | 22 | 5.8 s, 9.1 s |

/** An unconfirmed suspicion lasts this many probe intervals, times log10 of the cluster size above ten members. */
export const SUSPICION_INTERVALS_MAX = 4;

/** A fully confirmed suspicion lasts this many probe intervals, enough for the member to receive and refute it. */
export const SUSPICION_INTERVALS_MIN = 1;

/** The number of independent confirmations that reduces a suspicion to its minimum (K in Lifeguard). */
export const CONFIRMATIONS_MAX = 3;

/** The upper bound of the local health multiplier. */
export const HEALTH_MAX = 8;

/** The gossip interval while updates are queued. */
export const GOSSIP_INTERVAL_MS = 200;

/** The number of members that receive each round of gossip. */
export const GOSSIP_FANOUT = 3;

/** SWIM's λ: each node sends an update λ·⌈log10(n + 1)⌉ times. */
export const GOSSIP_MULTIPLIER = 4;

/** The interval between full state exchanges with a random member, which make up for lost gossip. */
export const PUSH_PULL_INTERVAL_MS = 30_000;

/** A local timer that is later than this, times the health multiplier, counts as a stall of this node. */
export const LATE_MS_MAX = 250;

/** A helper must send its nack within this fraction of the time that remains after the direct probe. */
const NACK_SHARE = 0.8;

/** An indirect probe takes two round trips, and each phase of a probe allows for twice that. */
const PROBE_ROUND_TRIPS = 4;

/** The multiplier of a probe's timeouts: the local health, or more between distant members. */
export function probeMultiplier(health: number, roundTripMs: number): number {
  return Math.max(health, (PROBE_ROUND_TRIPS * roundTripMs) / PROBE_TIMEOUT_MS);
}

/** @param health the multiplier, 1 to {@link HEALTH_MAX}. */
export function probeIntervalMs(health: number): number {
  return PROBE_INTERVAL_MS * health;
}

export function probeTimeoutMs(health: number): number {
  return PROBE_TIMEOUT_MS * health;
}

/** How long a helper waits for the target. The rest of the phase is for the round trip to the helper. */
export function nackTimeoutMs(health: number, roundTripMs = 0): number {
  const phaseMs = probeIntervalMs(health) - probeTimeoutMs(health);
  return Math.round(Math.min(phaseMs * NACK_SHARE, phaseMs - (PROBE_ROUND_TRIPS / 2) * roundTripMs));
}

export function lateMsMax(health: number): number {
  return LATE_MS_MAX * health;
}

/** The confirmations needed for the shortest suspicion. The suspect and the first suspector cannot confirm. */
export function confirmationsNeeded(members: number): number {
  return Math.max(0, Math.min(CONFIRMATIONS_MAX, members - 2));
}

/**
 * How long a suspicion lasts before the member is declared faulty.
 * @param members the cluster size, including this node.
 * @param confirmations the number of suspectors besides the first.
 */
export function suspicionMs(members: number, confirmations: number): number {
  const max = SUSPICION_INTERVALS_MAX * Math.max(1, Math.log10(members)) * PROBE_INTERVAL_MS;
  const min = SUSPICION_INTERVALS_MIN * PROBE_INTERVAL_MS;
  const needed = confirmationsNeeded(members);
  if (needed === 0 || confirmations === 0) return max;
  const share = Math.log(confirmations + 1) / Math.log(needed + 1);
  return Math.max(min, max - (max - min) * share);
}

/** How many times one node sends one update. */
export function transmissionsMax(members: number): number {
  return GOSSIP_MULTIPLIER * Math.ceil(Math.log10(members + 1));
}
