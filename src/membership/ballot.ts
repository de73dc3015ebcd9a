/** Paxos ballots and acceptor state for the configuration agreement (`agreement.ts`), and their parsers. */

import * as s from '../wire/schema.ts';
import { type ClusterConfig, configSchema } from './config/cluster-config.ts';

/** Ordered by round, then by the proposer's name. */
export interface Ballot {
  readonly round: number;
  readonly by: string;
}

/** An acceptor's durable state in the instance that chooses the configuration of `epoch`. */
export interface Vote {
  readonly epoch: number;
  /** The acceptor rejects every lower ballot. */
  readonly promised: Ballot;
  readonly accepted?: Accepted | undefined;
}

export interface Accepted {
  readonly ballot: Ballot;
  readonly config: ClusterConfig;
}

export const NO_BALLOT: Ballot = { round: 0, by: '' };
const ROUND_MAX = 2 ** 40;

export function compareBallots(a: Ballot, b: Ballot): number {
  if (a.round !== b.round) return a.round - b.round;
  return a.by < b.by ? -1 : a.by > b.by ? 1 : 0;
}

export const ballotSchema: s.Schema<Ballot> = s.map({ round: s.integer(0, ROUND_MAX), by: s.string });
export const acceptedSchema: s.Schema<Accepted> = s.map({ ballot: ballotSchema, config: configSchema });
export const voteSchema: s.Schema<Vote> = s.map({
  epoch: s.integer(1, 0xffffffff),
  promised: ballotSchema,
  accepted: s.lenient(acceptedSchema),
});
