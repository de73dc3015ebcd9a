/**
 * A read among waiting atomic operations is sent as one of them, so that calls that alternate between reading and writing a key still share
 * round trips. The node runs such a *queued read* in the key's queue, and keeps its result in a receipt. If it definitely fails, as it does
 * with a result that no receipt can hold, it is sent again as a plain read, in a round of its own.
 */
import { copyBytes } from '../../base/bytes.ts';
import {
  type ClusterConfig,
  effectiveReadQuorum,
  effectiveReplicas,
  majority,
} from '../../membership/config/cluster-config.ts';
import { QUEUED_READS_LEVEL } from '../../membership/config/feature-level.ts';
import type { Body } from '../../wire/body.ts';
import { COMMAND } from '../../wire/message-type.ts';
import { CHANGE_RPC } from '../../wire/requests/change.ts';
import { parse } from '../../wire/schema.ts';
import { replyIn } from '../requests/command-request.ts';
import { READ_COMMANDS, SEVERAL_KEYS } from '../requests/command-table.ts';
import { readText, textOf } from '../requests/replies.ts';
import type { AtomicState, Request } from '../transport/request.ts';
import { readsOnlyValue } from './overwritten.ts';

/** The most in one wave. A longer run of reads is worth a round trip of its own. */
export const QUEUED_READS_MAX = 16;

/** A queued read needs a majority, which is too few for a higher R, and less available than a lower one. */
export function queuesReads(config: ClusterConfig | undefined): boolean {
  if (config === undefined || (config.featureLevel ?? 0) < QUEUED_READS_LEVEL) return false;
  return config.readQuorum === 0 || effectiveReadQuorum(config) === majority(effectiveReplicas(config));
}

/** A read with a quorum of its own cannot, and nor can one that needs the version, which a batch gives only to its last value. */
export function canQueue(read: Request): boolean {
  if (read.type !== COMMAND) return read.quorum === 0 && readsOnlyValue(read);
  const { command, r } = read.body as { command: string; r?: number };
  return !r && READ_COMMANDS.has(command) && !SEVERAL_KEYS.has(command);
}

export function atomicStateOf({ type, body, readReply }: Request): AtomicState {
  if (type === COMMAND) {
    const { command, args, redisOrder } = body as { command: string; args: Uint8Array[]; redisOrder?: true };
    const read = { op: 'command', command, args: args.slice(1), redisOrder };
    return { read, parseResult: (reply) => replyIn(reply, command), requestId: undefined, refusals: 0 };
  }
  const parseResult = (reply: Body) => {
    const entry = parse(CHANGE_RPC.replies.found, reply)?.entry;
    return entry && (readReply === readText ? textOf(entry.value) : copyBytes(entry.value));
  };
  return { read: { op: 'get' }, parseResult, requestId: undefined, refusals: 0 };
}
