/**
 * Checks that a write or an atomic operation takes a new version only if its old one is dead (`src/docs/quorums.md`). Otherwise it may take
 * effect twice. It judges by the replies as the replicas send them, and not by the coordinator's counts.
 */
import { majority } from '../../../../src/membership/config/cluster-config.ts';
import { AcceptRound } from '../../../../src/replication/coordinator/accept-round.ts';
import { OwnRecord } from '../../../../src/replication/coordinator/own-record.ts';
import type { Reply } from '../../../../src/replication/reply.ts';
import { formatVersion, type Version } from '../../../../src/version/version.ts';
import { patch, undoAll } from '../../../simulation/planted/planted-bug.ts';
import { keyText } from '../audited-keys.ts';
import type { AuditedNode, Blame } from '../audited-node.ts';
import { idOf } from './ledger.ts';
import { identityOf, type TappedRequest } from './request-tap.ts';

/** One version that a coordinator has sent. */
interface Attempt {
  /** The replicas that have replied STALE. */
  readonly deniers: Set<string>;
  isDead?: boolean;
  /** Describes one replica's acceptance. */
  acceptance?: string;
  replacement?: Version;
}

export class ResendChecks {
  readonly #blame: Blame;
  readonly #attempts = new Map<string, Attempt>();

  constructor(blame: Blame) {
    this.#blame = blame;
  }

  /** A pooled request keeps its record, and releases it when it ends. @returns a function that ends the watch. */
  watch(): () => void {
    const latest = new WeakMap<OwnRecord, Attempt>();
    const onSend = (record: OwnRecord): void => {
      const [previous, sent] = [latest.get(record), identityOf(record)];
      const attempt = { deniers: new Set<string>() };
      latest.set(record, attempt);
      this.#attempts.set(idOf(sent.version) + sent.checksum, attempt);
      if (previous === undefined) return;
      previous.replacement = sent.version;
      this.#check(previous);
    };
    const [{ start }, { release }] = [AcceptRound.prototype, OwnRecord.prototype];
    return undoAll(
      patch(AcceptRound.prototype, {
        start(...args) {
          onSend(this.record);
          start.apply(this, args);
        },
      }),
      patch(OwnRecord.prototype, {
        release() {
          latest.delete(this);
          release.call(this);
        },
      }),
    );
  }

  onReply({ name }: AuditedNode, request: TappedRequest, { kind }: Reply): void {
    if (request.kind !== 'write') return;
    const { key, version, checksum, owners } = request;
    const attempt = this.#attempts.get(idOf(version) + checksum);
    if (attempt === undefined) return;
    if (kind === 'stale' && attempt.deniers.add(name).size > owners - majority(owners)) attempt.isDead = true;
    if (kind === 'applied')
      attempt.acceptance = `${name} has accepted ${formatVersion(version)} of ${keyText(key)}`;
    this.#check(attempt);
  }

  #check({ acceptance, replacement, isDead }: Attempt): void {
    if (acceptance !== undefined && replacement !== undefined && !isDead)
      this.#blame(
        'resend',
        `${acceptance}, which is not dead, but its request is sent again as ${formatVersion(replacement)}`,
      );
  }
}
