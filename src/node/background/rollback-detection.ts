/**
 * Detects that this node's data directory was restored from an old copy. See `replication/recovery/log-history.ts` and
 * `src/docs/repair.md`.
 *
 * While records are being written, the node logs one step a second (about 50 bytes) and then reports it to its witnesses: its machine,
 * and every live peer. Each handshake carries the last step that the sender remembers of the receiver.
 */
import type { PeerLink } from '../../links/peer-link.ts';
import { messageOrCrash } from '../../ports/fatal-assertion.ts';
import type { Log } from '../../ports/log.ts';
import {
  logPosition,
  REMEMBER,
  ROLLBACK_MESSAGE,
  UNSYNCED_STEPS,
} from '../../replication/recovery/log-history.ts';
import type { ReplicaRecovery } from '../../replication/recovery/replica-recovery.ts';
import type { BackgroundTask } from '../../service/background-task.ts';
import type { CommitListener, CommitWriter } from '../../storage/commit/group-committer.ts';
import { HISTORY_KEY } from '../../storage/keyspace.ts';
import type { Body } from '../../wire/body.ts';
import * as s from '../../wire/schema.ts';
import type { NodeParts, NodePorts } from '../node-parts.ts';
import { notePosition } from '../startup/last-run.ts';

const STEP_MS = 1000;
const TIMEOUT_MS = 5000;

export interface RollbackDetectionOptions
  extends Pick<NodeParts, 'clock' | 'history' | 'accepted' | 'storage' | 'peers' | 'state'>,
    Pick<NodePorts, 'positionNote'> {
  readonly recovery: ReplicaRecovery;
  readonly log: Log;
}

export class RollbackDetection implements BackgroundTask, CommitListener {
  readonly #options: RollbackDetectionOptions;
  readonly #committer: CommitWriter;
  /** The count of accepted records at the last tick. */
  #records = 0;
  /** Steps go on briefly after the last record, so that the loss of an fsynced record never passes for that of the tail. */
  #stepsDue = 0;
  #nextMs = 0;
  /** The last step that is in the log. */
  #stored: number;
  /** The first step after the last rollback. It follows the non-voting state in the log. */
  #stepAfterLoss = 0;
  readonly #takeStep = (): void => this.takeStep();

  constructor(options: RollbackDetectionOptions) {
    this.#options = options;
    this.#stored = options.history.step;
    this.#committer = options.storage.keep('log history', ({ hasLoss }) => {
      // On a full disk, a needless write could fail the storage again.
      if (hasLoss || !this.mayReport()) this.takeStep();
    });
  }

  onTick(nowMs: number): void {
    const { records } = this.#options.accepted;
    if (records !== this.#records) this.#stepsDue = UNSYNCED_STEPS + 1;
    this.#records = records;
    if (nowMs < this.#nextMs || this.#stepsDue === 0) return;
    this.#nextMs = nowMs + STEP_MS;
    this.#stepsDue--;
    this.#committer.withNextBatch(this.#takeStep);
  }

  onLinkUp(link: PeerLink): void {
    if (this.mayReport()) this.#report(link);
  }

  onCommit(step: number, _unused: number, ok: boolean): void {
    if (!ok) return;
    this.#stored = Math.max(this.#stored, step);
    if (!this.mayReport()) return;
    const { state, history, peers } = this.#options;
    notePosition(this.#options, state.identity.id, { run: history.run, step: this.#stored });
    for (const link of peers.links()) if (link.isLive) this.#report(link);
  }

  /** A report replaces a witness's evidence, so it waits until the loss that the evidence revealed is on disk. */
  mayReport(): boolean {
    return this.#stored >= this.#stepAfterLoss;
  }

  /** Checks the log position that a peer remembers for this node against the local history. */
  onHandshake(peer: string, body: Body): void {
    const { history, recovery, log, state } = this.#options;
    // A peer that was down while this node got a new disk remembers the position of the old one.
    if ((body.toIdentity ?? state.identity.id) !== state.identity.id) return;
    const remembered = s.parse(logPosition, body.remembered);
    if (remembered === undefined || history.has(remembered)) return;
    log.error(ROLLBACK_MESSAGE, { peer });
    recovery.onRollback();
    history.skipTo(remembered);
    this.#stepAfterLoss = history.step;
    this.takeStep();
  }

  /** Also call it at a shutdown. */
  takeStep(): void {
    const [committer, { history, storage }] = [this.#committer, this.#options];
    if (storage.isFailed) return;
    history.advance();
    const seq = committer.put(HISTORY_KEY, history.encode());
    if (seq > 0) committer.wait(seq, this, history.step, 0);
  }

  #report(link: PeerLink): void {
    const { run } = this.#options.history;
    link.call(REMEMBER, { run, step: this.#stored }, TIMEOUT_MS).catch((error) => {
      this.#options.log.debug('could not report the log position to a peer', {
        peer: link.name,
        error: messageOrCrash(this.#options.clock, error),
      });
    });
  }
}
