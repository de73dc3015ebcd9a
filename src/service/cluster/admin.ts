/** Administrative requests of all protocols: cluster changes, manual repair, the log level and shutdown. */

import { definite } from '../../base/errors.ts';
import { planOf } from '../../membership/changes/change-plan.ts';
import { type ClusterConfig, memberNamed } from '../../membership/config/cluster-config.ts';
import { LOG_LEVELS, type Log } from '../../ports/log.ts';
import { pause } from '../../ports/pause.ts';
import type { KeyHasher } from '../../ring/hash.ts';
import { SLOT_COUNT, type Slot } from '../../ring/slot.ts';
import type { Body } from '../../wire/body.ts';
import type { LOG_LEVEL_RPC, REPAIR_RPC } from '../../wire/requests/admin.ts';
import type { ReplyOf } from '../../wire/requests/client-rpc.ts';
import * as s from '../../wire/schema.ts';
import { notAMember } from './member-lookup.ts';
import type { ClusterParts } from './parts.ts';
import type { Repairs } from './repairs.ts';

export interface AdminOptions {
  readonly name: string;
  readonly log: Log;
  readonly hasher: KeyHasher;
  /** Undefined if the engine does not report its size. */
  readonly storedBytes: () => number | undefined;
  readonly parts: ClusterParts;
  readonly repairs: Repairs;
  readonly onStopRequested: () => void;
}

export type Administration = Pick<Admin, keyof Admin>;

/** How long a removal waits for the failure detector, which normally suspects a crashed member within a second. */
const DETECTION_WAIT_MS = 4000;
const DETECTION_POLL_MS = 50;

export class Admin {
  readonly #options: AdminOptions;

  constructor(options: AdminOptions) {
    this.#options = options;
  }

  /**
   * Requests a cluster change. With `plan`, only returns the data movement that it would cause.
   * @throws KvError if the change is refused, or `NOT_A_MEMBER`.
   */
  async changeCluster(body: Body): Promise<Body> {
    const { parts, hasher } = this.#options;
    const untilMs = parts.clock.monotonicMs() + DETECTION_WAIT_MS;
    let config = this.#memberConfig();
    while (parts.admission.awaitsDetection(body) && parts.clock.monotonicMs() < untilMs) {
      await pause(parts.clock, DETECTION_POLL_MS);
      config = this.#memberConfig();
    }
    if (body.plan !== true) return parts.admission.onChange(body);
    const after = await parts.admission.preview(body, config);
    return { plan: planOf(config, after, this.#slotBytes(), hasher) };
  }

  #memberConfig(): ClusterConfig {
    const { parts, name } = this.#options;
    const { config } = parts.state;
    if (config === undefined || memberNamed(config, name) === undefined) throw notAMember();
    return config;
  }

  /** The estimated size of one replica of a slot: the average over this node's slots. */
  #slotBytes(): number | null {
    const { parts, storedBytes } = this.#options;
    const [bytes, { placement }] = [storedBytes(), parts.coordinator];
    let held = 0;
    for (let slot = 0; slot < SLOT_COUNT; slot++)
      if (placement.owners(slot).some(({ isSelf }) => isSelf)) held++;
    return bytes === undefined || held === 0 ? null : bytes / held;
  }

  /**
   * Repairs this node's slots, or one of them, against its live peers. Resolves with the totals.
   * @throws KvError as `Repairs.repair` does, or `NOT_A_MEMBER`.
   */
  async repair(slot: unknown, acceptLoss = false): Promise<ReplyOf<typeof REPAIR_RPC>> {
    if (slot !== undefined && s.parse(s.integer(0, SLOT_COUNT - 1), slot) === undefined)
      throw definite('BAD_REQUEST', `slot must be an integer from 0 to ${SLOT_COUNT - 1}`);
    if (this.#options.parts.state.config === undefined) throw notAMember();
    return this.#options.repairs.repair(slot as Slot | undefined, acceptLoss);
  }

  /** Begins a graceful shutdown. */
  requestStop(): void {
    this.#options.onStopRequested();
  }

  /** Returns the log level, after setting it if one is given. @throws KvError `BAD_REQUEST`. */
  async logLevel(requested: unknown): Promise<ReplyOf<typeof LOG_LEVEL_RPC>> {
    const { log } = this.#options;
    if (requested === undefined) return { level: log.level };
    const level = LOG_LEVELS.find((known) => known === requested);
    if (level === undefined)
      throw definite('BAD_REQUEST', `log level must be one of ${LOG_LEVELS.join(', ')}`);
    const before = log.level;
    // Log the change under the more verbose of the two levels, so that the line is not filtered out.
    const isQuieter = LOG_LEVELS.indexOf(level) > LOG_LEVELS.indexOf(before);
    if (isQuieter) log.audit('log level changed', { from: before, to: level });
    log.level = level;
    if (level !== before && !isQuieter) log.audit('log level changed', { from: before, to: level });
    return { level };
  }
}
