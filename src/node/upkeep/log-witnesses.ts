/**
 * Has the other members remember how far this node's log has come, and learns from them when it was further than it is.
 *
 * While records are stored, one step a second goes into the log, and then to every member: a note of some fifty bytes, and a small
 * message each. When two greet each other, each says what it has last heard of the other, so before either can count on the other's
 * vote. What was acknowledged in the second before a copy was made may stay unnoticed.
 */
import { messageOf } from '../../base/errors.js';
import type { Log } from '../../ports/log.js';
import type { ReplicaRecovery } from '../../replication/recovery/replica-recovery.js';
import type { AcceptedBound } from '../../replication/replica/accepted-bound.js';
import type { CommitListener, GroupCommitter } from '../../storage/group-committer.js';
import { HISTORY_KEY } from '../../storage/keyspace.js';
import { type Body, mapField } from '../../wire/body.js';
import { REMEMBER } from '../../wire/message-type.js';
import type { PeerLink } from '../links/peer-link.js';
import type { Peers } from '../links/peers.js';
import { ANY_STEPS, type LogHistory, momentOf } from '../log-history.js';
import type { Upkeep } from './upkeep.js';

const STEP_MS = 1000;
const TIMEOUT_MS = 5000;

export interface LogWitnessesOptions {
  readonly history: LogHistory;
  readonly accepted: AcceptedBound;
  readonly committer: GroupCommitter;
  readonly peers: Peers;
  readonly sync: ReplicaRecovery;
  readonly log: Log;
}

export class LogWitnesses implements Upkeep, CommitListener {
  readonly #options: LogWitnessesOptions;
  /** Records that had been accepted at the last step. */
  #records = 0;
  #nextMs = 0;
  /** The last step that is in the log. */
  #stored: number;

  constructor(options: LogWitnessesOptions) {
    this.#options = options;
    this.#stored = options.history.step;
  }

  onTick(nowMs: number): void {
    const { accepted, history } = this.#options;
    if (nowMs < this.#nextMs || accepted.records === this.#records) return;
    this.#nextMs = nowMs + STEP_MS;
    this.#records = accepted.records;
    history.advance();
    this.#store();
  }

  onLinkUp(link: PeerLink): void {
    this.#tell(link);
  }

  onCommit(step: number, _unused: number, ok: boolean): void {
    if (!ok) return;
    this.#stored = Math.max(this.#stored, step);
    for (const link of this.#options.peers.links()) if (link.isLive) this.#tell(link);
  }

  /** A member has greeted this node, and says what it remembers of it. */
  onGreeting(peer: string, greeting: Body): void {
    const { history, sync, log } = this.#options;
    const heard = momentOf(mapField(greeting, 'remembered'));
    if (heard === undefined || history.has(heard)) return;
    log.error('the data of this node is an old copy: what it has acknowledged since then is missing', {
      peer,
    });
    // The vote goes before the reason, in the log too.
    sync.onOldCopy();
    history.takeBack(heard);
    this.#store();
  }

  /** A part of the log had to be left out, perhaps with the last steps. */
  onLogDamaged(): void {
    const { history } = this.#options;
    history.takeBack({ run: history.run, step: history.step + ANY_STEPS });
    this.#store();
  }

  #store(): void {
    const { committer, history } = this.#options;
    const seq = committer.put(HISTORY_KEY, history.encode());
    if (seq > 0) committer.wait(seq, this, history.step, 0);
  }

  #tell(link: PeerLink): void {
    const { run } = this.#options.history;
    // A node of version 0.1.0 does not know the question.
    link.call(REMEMBER, { run, step: this.#stored }, TIMEOUT_MS).catch((error) => {
      this.#options.log.debug('a member does not remember this log', {
        peer: link.name,
        error: messageOf(error),
      });
    });
  }
}
