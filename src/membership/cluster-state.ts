/**
 * One node's durable copy of the cluster configuration, which only a higher epoch replaces. It is stored together with
 * the node's Paxos acceptor state for the next epoch (`agreement.ts`).
 */

import { assert, definite } from '../base/errors.ts';
import type { Log } from '../ports/log.ts';
import { mapField } from '../wire/body.ts';
import * as s from '../wire/schema.ts';
import { type Ballot, compareBallots, type Vote, voteSchema } from './ballot.ts';
import {
  areValidAcceptors,
  type ClusterConfig,
  type Member,
  memberNamed,
  parseConfig,
} from './config/cluster-config.ts';
import { acceptorsOf } from './config/config-acceptors.ts';
import { BASE_LEVEL, FEATURE_LEVEL_MAX, featureLevelOf, supportProblem } from './config/feature-level.ts';
import { isUnformedFork } from './config/fork.ts';
import {
  type Identity,
  readGuard,
  readState,
  type StateStorage,
  storeIdentity,
  writeState,
} from './identity.ts';

export class ClusterState {
  readonly identity: Identity;
  /** Called before a new configuration is queued for the log, so that its own writes come first. */
  onAdopting: ((config: ClusterConfig) => void) | undefined;
  readonly #storage: StateStorage;
  readonly #log: Log;
  #config: ClusterConfig | undefined;
  /**
   * The newest configuration submitted to storage, which may not be durable yet. No later write may store an older one.
   */
  #newest: ClusterConfig | undefined;
  #vote: Vote | undefined;
  #voteLosses: number;
  #guardedLevel: number;
  /** The highest guard submitted to storage. A later write of the identity must not lower it. */
  #newestGuard: number;
  readonly #onChange: () => void;

  /** @param onChange called after the configuration has changed. */
  constructor(identity: Identity, storage: StateStorage, log: Log, onChange: () => void) {
    this.identity = identity;
    this.#storage = storage;
    this.#log = log;
    this.#onChange = onChange;
    const stored = readState(storage, 'cluster');
    this.#config = parseConfig(mapField(stored, 'config'));
    requireSupported(identity.name, this.#config);
    this.#newest = this.#config;
    this.#vote = s.parse(voteSchema, stored.vote);
    this.#voteLosses = stored.mayLackVotes === true ? 1 : 0;
    this.#guardedLevel = readGuard(storage);
    this.#newestGuard = this.#guardedLevel;
  }

  /** Undefined until the node has bootstrapped or joined a cluster. */
  get config(): ClusterConfig | undefined {
    return this.#config;
  }

  get epoch(): number {
    return this.#config?.epoch ?? 0;
  }

  /** The feature level that a version must support to open this storage. */
  get guardedLevel(): number {
    return this.#guardedLevel;
  }

  /** This node's entry in the configuration; undefined if no member has its name. */
  get me(): Member | undefined {
    return this.#config === undefined ? undefined : memberNamed(this.#config, this.identity.name);
  }

  /** This node's acceptor state for the next epoch. A vote for an earlier epoch is obsolete. */
  get vote(): Vote | undefined {
    return this.#vote?.epoch === this.epoch + 1 ? this.#vote : undefined;
  }

  /** Grows with each loss that may have taken votes, and is 0 once the node has recovered (`vote-recovery.ts`). */
  get voteLosses(): number {
    return this.#voteLosses;
  }

  /** Whether this node votes only in unanimous ballots. With one or two acceptors, every ballot is unanimous anyway. */
  get abstains(): boolean {
    return this.#voteLosses > 0 && this.#config !== undefined && acceptorsOf(this.#config).length > 2;
  }

  /** Storage may have lost fsynced votes or configurations. This takes effect at once, and is durable when it resolves. */
  onVotesLost(): Promise<void> {
    this.#voteLosses++;
    return this.#store();
  }

  /** Every instance in which this node may have forgotten a vote has ended. */
  onVotesRecovered(): Promise<void> {
    this.#voteLosses = 0;
    return this.#store();
  }

  /** Records a promise or an accepted value. It is visible in {@link vote} at once, and durable when this resolves. */
  async recordVote(promised: Ballot, accepted: Vote['accepted']): Promise<void> {
    requireSupported(this.identity.name, accepted?.config);
    assert(
      compareBallots(promised, this.vote?.promised ?? promised) >= 0,
      'an acceptor never lowers its promise',
    );
    this.#vote = { epoch: this.epoch + 1, promised, ...(accepted === undefined ? {} : { accepted }) };
    await this.#store();
  }

  /** Adopts a configuration if it is newer. Resolves with true once it is durable, or with false if it was ignored. */
  async adopt(config: ClusterConfig): Promise<boolean> {
    if (this.#config !== undefined && config.clusterId !== this.#config.clusterId) return false;
    if (config.epoch <= (this.#newest?.epoch ?? 0)) return false;
    // A copy that turns up after a fork has formed continues the original's history, not the fork's.
    if (this.#newest !== undefined && isUnformedFork(config) && !isUnformedFork(this.#newest)) return false;
    requireSupported(this.identity.name, config);
    assert(areValidAcceptors(config.acceptors, config), 'a stored configuration has valid acceptors');
    this.onAdopting?.(config);
    this.#newest = config;
    try {
      await this.#store();
    } catch (error) {
      if (this.#newest === config) this.#newest = this.#config;
      throw error;
    }
    // A newer configuration may have been adopted during the write.
    if (config.epoch <= this.epoch) return false;
    this.#config = config;
    this.#log.debug('cluster configuration', {
      epoch: config.epoch,
      members: config.members.map((m) => m.name),
    });
    this.#onChange();
    return true;
  }

  /** Forgets the cluster but keeps the identity. This removes the guard, so the node must hold no records. */
  async leave(): Promise<void> {
    this.#newest = undefined;
    this.#config = undefined;
    this.#vote = undefined;
    await this.#store();
    this.#guardedLevel = BASE_LEVEL;
    this.#newestGuard = BASE_LEVEL;
    await storeIdentity(this.#storage, this.identity, BASE_LEVEL);
  }

  /** Rewrites the state from memory, because storage may have lost it while the node was running. */
  async storeAgain(): Promise<void> {
    await Promise.all([storeIdentity(this.#storage, this.identity, this.#newestGuard), this.#store()]);
  }

  /** Keeps versions that do not support `level` from opening this storage. Durable when it resolves. */
  async guard(level: number): Promise<void> {
    if (level <= this.#guardedLevel) return;
    this.#newestGuard = Math.max(this.#newestGuard, level);
    await storeIdentity(this.#storage, this.identity, this.#newestGuard);
    this.#guardedLevel = Math.max(this.#guardedLevel, level);
  }

  /**
   * The guard is written first, because an older version would read the configuration and ignore its level. Both writes
   * are queued together: waiting for a second fsync would keep a joining node from accepting the links that its peers
   * are already opening.
   */
  async #store(): Promise<void> {
    const level = Math.max(featureLevelOf(this.#newest), featureLevelOf(this.#vote?.accepted?.config));
    const value = {
      config: this.#newest,
      vote: this.#vote,
      ...(this.#voteLosses > 0 && this.#newest !== undefined && { mayLackVotes: true }),
    };
    await Promise.all([this.guard(level), writeState(this.#storage, 'cluster', value)]);
  }
}

/** @throws KvError `PROTOCOL` for a configuration at a feature level that this version does not support. */
function requireSupported(name: string, config: ClusterConfig | undefined): void {
  const problem = supportProblem(name, FEATURE_LEVEL_MAX, featureLevelOf(config));
  if (problem !== undefined) throw definite('PROTOCOL', problem);
}
