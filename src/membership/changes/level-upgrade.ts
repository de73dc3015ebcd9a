/**
 * Raises the cluster's feature level once every member is willing, in two phases:
 *
 * 1. Each member durably guards its storage (`identity.ts`) and replies with its identity. From then on no older version can run as
 *    that member.
 * 2. The members agree on a configuration with the new level, provided that each member of the configuration before it has replied.
 *
 * So an older version is never a member at the new level, nor a proposer or an acceptor of the configuration that introduces it. The
 * first phase is idempotent: after a crash any member starts over.
 */
import { definite } from '../../base/errors.ts';
import type { StatusPart } from '../../base/node-status.ts';
import type { Clock } from '../../ports/clock.ts';
import { messageOrCrash } from '../../ports/fatal-assertion.ts';
import type { Log } from '../../ports/log.ts';
import { handle, type ReplyOf, type RequestOf } from '../../wire/peer-rpc.ts';
import type { Agreement, MemberRpc } from '../agreement.ts';
import type { ClusterState } from '../cluster-state.ts';
import type { ClusterConfig } from '../config/cluster-config.ts';
import { raiseLevel } from '../config/config-changes.ts';
import {
  type LevelSupport,
  levelBlockers,
  type MemberSupport,
  reachableLevel,
  storedLevelOf,
  willingLevel,
} from '../config/feature-level.ts';
import { LEVEL_PREPARE } from '../rpcs.ts';

export interface LevelUpgradeOptions {
  readonly state: ClusterState;
  readonly agreement: Agreement;
  readonly members: MemberRpc;
  readonly log: Log;
  readonly clock: Pick<Clock, 'defer'>;
  /** This node's own support. */
  readonly support: LevelSupport;
  /** The support that another member advertised on its current link; undefined while that link is not live. */
  readonly supportOf: (name: string) => LevelSupport | undefined;
}

const PREPARE_TIMEOUT_MS = 2000;
/** The pause between attempts, and the stagger between members, which try in configuration order. */
const STAGGER_MS = 1000;

export class LevelUpgrade {
  readonly handlers = [handle(LEVEL_PREPARE, (request) => this.onPrepare(request))];
  readonly #options: LevelUpgradeOptions;
  #attempt: Promise<void> | undefined;
  /** When this node makes its next attempt; undefined while the level cannot rise. */
  #dueMs: number | undefined;
  #loggedLevel: number | undefined;

  constructor(options: LevelUpgradeOptions) {
    this.#options = options;
  }

  onTick(nowMs: number): void {
    const { state, support } = this.#options;
    const { config, identity } = state;
    const current = storedLevelOf(config);
    if (config === undefined || this.#attempt !== undefined || willingLevel(current, support) === current)
      return;
    const rank = config.members.findIndex((member) => member.identity === identity.id);
    const level = reachableLevel(current, this.#members(config));
    if (rank < 0 || level === current) {
      this.#dueMs = undefined;
      return;
    }
    this.#dueMs ??= nowMs + rank * STAGGER_MS;
    if (nowMs < this.#dueMs) return;
    this.#dueMs = nowMs + STAGGER_MS;
    this.#attempt = this.#raise(config, level).finally(() => {
      this.#attempt = undefined;
    });
  }

  onClusterChange(): void {
    const { state, support, log } = this.#options;
    const level = storedLevelOf(state.config);
    if (level === this.#loggedLevel) return;
    this.#loggedLevel = level;
    const fields = { featureLevel: level, supported: support.featureLevelMax };
    log.info('cluster feature level', fields);
    if (!support.holdFeatureLevel) return;
    if (level >= support.featureLevelMax)
      log.warn('--hold-feature-level has no effect: the cluster is already at this feature level', fields);
    else if (state.guardedLevel > level)
      log.warn('--hold-feature-level came too late: older versions cannot open this data directory', fields);
  }

  async stop(): Promise<void> {
    await this.#attempt;
  }

  /** LEVEL_PREPARE: this node guards its storage at the level. @throws KvError `BAD_REQUEST` when it is not willing to enter it. */
  async onPrepare({ level }: RequestOf<typeof LEVEL_PREPARE>): Promise<ReplyOf<typeof LEVEL_PREPARE>> {
    const { state, support } = this.#options;
    if (level > willingLevel(storedLevelOf(state.config), support))
      throw definite('BAD_REQUEST', `${state.identity.name} does not agree to feature level ${level}`);
    await state.guard(level);
    return { identity: state.identity.id };
  }

  /** For the status. `heldBackBy` is empty when this node supports no higher level. */
  status(config: ClusterConfig): StatusPart<'featureLevel'> {
    const { state, support } = this.#options;
    const current = storedLevelOf(config);
    const supported = support.featureLevelMax;
    const heldBackBy = current < supported ? levelBlockers(current, this.#members(config)) : [];
    return { current, supported, stored: state.guardedLevel, hold: support.holdFeatureLevel, heldBackBy };
  }

  #members({ members }: ClusterConfig): MemberSupport[] {
    const { state, support, supportOf } = this.#options;
    return members.map(({ name }) => ({
      name,
      support: name === state.identity.name ? support : supportOf(name),
    }));
  }

  async #raise(config: ClusterConfig, level: number): Promise<void> {
    const { state, agreement, log } = this.#options;
    try {
      const guarded = await Promise.all(config.members.map(({ name }) => this.#prepare(name, level)));
      // Never batch this on top of another change, which might remove an unguarded member that is still an acceptor.
      await agreement.change((base) => (base === state.config ? raiseLevel(base, level, guarded) : base));
    } catch (error) {
      log.info('the feature level could not be raised yet', {
        featureLevel: level,
        error: messageOrCrash(this.#options.clock, error),
      });
    }
  }

  /** @returns the identity of the data directory that is now guarded. */
  async #prepare(name: string, level: number): Promise<string | undefined> {
    const { state, members } = this.#options;
    const reply = await (name === state.identity.name
      ? this.onPrepare({ level })
      : members.call(name, LEVEL_PREPARE, { level }, PREPARE_TIMEOUT_MS));
    return reply.identity;
  }
}
