/**
 * Detects that this node's data directory was restored from an old copy. See `replication/recovery/log-history.ts` and
 * `src/docs/repair.md`.
 *
 * While records are being written, the node logs one step a second (about 50 bytes) and then reports it to every live
 * peer. Each handshake carries the last step that the sender remembers of the receiver, so a rollback is found before
 * the peer counts this node's vote. A rollback of less than one step can go unnoticed.
 */
import { messageOf } from '../../base/errors.js';
import type { PeerLink } from '../../links/peer-link.js';
import type { Log } from '../../ports/log.js';
import { ANY_STEPS, logPosition, REMEMBER } from '../../replication/recovery/log-history.js';
import type { ReplicaRecovery } from '../../replication/recovery/replica-recovery.js';
import type { CommitListener } from '../../storage/group-committer.js';
import { HISTORY_KEY } from '../../storage/keyspace.js';
import type { Body } from '../../wire/body.js';
import * as s from '../../wire/schema.js';
import type { NodeParts } from '../node-parts.js';
import type { BackgroundTask } from './background-task.js';

const STEP_MS = 1000;
const TIMEOUT_MS = 5000;

export interface RollbackDetectionOptions
  extends Pick<NodeParts, 'history' | 'accepted' | 'committer' | 'peers'> {
  readonly recovery: ReplicaRecovery;
  readonly log: Log;
}

export class RollbackDetection implements BackgroundTask, CommitListener {
  readonly #options: RollbackDetectionOptions;
  /** The count of accepted records at the last step. */
  #records = 0;
  #nextMs = 0;
  /** The last step that is in the log. */
  #stored: number;

  constructor(options: RollbackDetectionOptions) {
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
    this.#report(link);
  }

  onCommit(step: number, _unused: number, ok: boolean): void {
    if (!ok) return;
    this.#stored = Math.max(this.#stored, step);
    for (const link of this.#options.peers.links()) if (link.isLive) this.#report(link);
  }

  /** Checks the log position that a peer remembers for this node against the local history. */
  onHandshake(peer: string, body: Body): void {
    const { history, recovery, log } = this.#options;
    const remembered = s.parse(logPosition, body.remembered);
    if (remembered === undefined || history.has(remembered)) return;
    log.error('rollback detected: the data directory is an old copy and lacks acknowledged writes', {
      peer,
    });
    // Log the non-voting state before erasing the evidence, so that a crash in between cannot hide the rollback.
    recovery.onRollback();
    history.skipTo(remembered);
    this.#store();
  }

  /** A corrupt part of the log was dropped, and may have contained the last steps. */
  onLogCorrupt(): void {
    const { history } = this.#options;
    history.skipTo({ run: history.run, step: history.step + ANY_STEPS });
    this.#store();
  }

  #store(): void {
    const { committer, history } = this.#options;
    const seq = committer.put(HISTORY_KEY, history.encode());
    if (seq > 0) committer.wait(seq, this, history.step, 0);
  }

  #report(link: PeerLink): void {
    const { run } = this.#options.history;
    // Version 0.1.0 does not support REMEMBER.
    link.call(REMEMBER, { run, step: this.#stored }, TIMEOUT_MS).catch((error) => {
      this.#options.log.debug('could not report the log position to a peer', {
        peer: link.name,
        error: messageOf(error),
      });
    });
  }
}
