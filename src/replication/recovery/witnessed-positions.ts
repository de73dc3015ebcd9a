/**
 * The last log position that each peer has reported: the evidence with which a handshake exposes a peer whose data directory is
 * an old copy (`log-history.ts`). It is stored, so that it outlasts a restart of this node.
 */

import type { ClusterState } from '../../membership/cluster-state.ts';
import type { Member } from '../../membership/config/cluster-config.ts';
import type { CommitWriter } from '../../storage/commit/group-committer.ts';
import { WITNESSED_KEY } from '../../storage/keyspace.ts';
import { readMetadata } from '../../storage/read-metadata.ts';
import { decodeBody, encodeBody } from '../../wire/body.ts';
import { handle } from '../../wire/peer-rpc.ts';
import * as s from '../../wire/schema.ts';
import type { Parts } from '../replica/local-parts.ts';
import { type LogPosition, REMEMBER, type WitnessedPosition, witnessedPosition } from './log-history.ts';

const storedSchema = s.map({ clusterId: s.string, positions: s.array(witnessedPosition) });

export interface WitnessedPositionsOptions extends Parts<'engine' | 'storage'> {
  readonly state: ClusterState;
}

export class WitnessedPositions {
  readonly handlers = [
    handle(REMEMBER, (position, { member }: { readonly member: Member }) => {
      this.#remember(member, position);
      return {};
    }),
  ];
  readonly #options: WitnessedPositionsOptions;
  readonly #committer: CommitWriter;
  /** By the member's identity. */
  readonly #positions = new Map<string, WitnessedPosition>();
  readonly #storeLatest = (): void => this.#store();

  constructor(options: WitnessedPositionsOptions) {
    this.#options = options;
    this.#committer = options.storage.keep('witnessed positions', ({ hasLoss }) => {
      if (hasLoss) this.#store();
    });
    const stored = this.#read();
    // The copies that form a fork were taken at different times, which is no rollback.
    if (stored === undefined || stored.clusterId !== options.state.config?.clusterId) return;
    for (const position of stored.positions) this.#positions.set(position.identity, position);
  }

  of({ identity }: Member): LogPosition | undefined {
    const known = this.#positions.get(identity);
    return known && { run: known.run, step: known.step };
  }

  #remember({ identity }: Member, position: LogPosition): void {
    const known = this.#positions.get(identity);
    if (known?.run === position.run && known.step === position.step) return;
    this.#positions.set(identity, { ...position, identity });
    this.#committer.withNextBatch(this.#storeLatest);
  }

  /** The write follows the fsync policy. */
  #store(): void {
    const { config } = this.#options.state;
    if (config === undefined) return;
    const members = new Set(config.members.map(({ identity }) => identity));
    for (const identity of this.#positions.keys())
      if (!members.has(identity)) this.#positions.delete(identity);
    if (this.#positions.size === 0) return;
    const positions = [...this.#positions.values()];
    this.#committer.put(WITNESSED_KEY, encodeBody({ clusterId: config.clusterId, positions }));
  }

  #read() {
    // If it is corrupt, each peer reports its position again after its handshake.
    const stored = readMetadata(this.#options.engine, WITNESSED_KEY);
    return stored && s.parse(storedSchema, decodeBody(stored));
  }
}
