/** The joining node's side of JOIN: it tries the seed addresses in turn until a member admits or rejects it. */
import { definite, type ErrorCode, KvError, messageOf } from '../../base/errors.ts';
import type { Body } from '../../wire/body.ts';
import { RING } from '../../wire/message-type.ts';
import { type RequestOf, readResult } from '../../wire/peer-rpc.ts';
import { type ClusterConfig, type Member, memberNamed } from '../config/cluster-config.ts';
import { FLOOR_LEVEL, isBelowFloor, type LevelSupport } from '../config/feature-level.ts';
import { requireRedisBehavior } from '../config/redis-behavior.ts';
import { JOIN } from '../rpcs.ts';

export interface JoiningOptions {
  readonly seeds: readonly string[];
  readonly member: Member;
  readonly support: LevelSupport;
  /** Sends a request to an address and resolves with the RESULT. */
  readonly ask: (address: string, type: number, body: Body) => Promise<Body>;
  readonly pause: (milliseconds: number) => Promise<void>;
  /** Called with the reason for each failed attempt that will be retried. */
  readonly onRetry: (address: string, reason: string) => void;
  readonly isStopped: () => boolean;
}

/** The timeout of a JOIN request, which queues behind other joins. */
export const JOIN_TIMEOUT_MS = 20_000;
const RETRY_MS = 300;
/** The errors that a retry would not fix. */
const FINAL_CODES: readonly ErrorCode[] = ['JOIN_REFUSED', 'BAD_REQUEST', 'AUTH_REQUIRED', 'AUTH_FAILED'];

/**
 * @returns the configuration that includes the new member.
 * @throws KvError one of {@link FINAL_CODES}; `CLOSED` if the node is stopped first.
 */
export async function join(options: JoiningOptions): Promise<ClusterConfig> {
  for (let attempt = 0; !options.isStopped(); attempt++) {
    const address = options.seeds[attempt % options.seeds.length]!;
    const outcome = await joinOnce(options, address);
    if (typeof outcome !== 'string') return outcome;
    options.onRetry(address, outcome);
    await options.pause(RETRY_MS);
  }
  throw definite('CLOSED', 'the node was stopped before it had joined');
}

/**
 * @returns the configuration that includes the new member, or the reason for a failure that a retry may fix.
 * @throws KvError one of {@link FINAL_CODES}.
 */
export async function joinOnce(
  { member, support, ask }: Pick<JoiningOptions, 'member' | 'support' | 'ask'>,
  address: string,
): Promise<ClusterConfig | string> {
  try {
    await requireFloor(ask, address);
    const reply = await ask(address, JOIN.type, { member, ...support } satisfies RequestOf<typeof JOIN>);
    const { config } = readResult(JOIN, reply, address);
    if (config !== undefined && memberNamed(config, member.name) !== undefined) return config;
    return 'the reply has no configuration that includes this node';
  } catch (error) {
    if (isFinal(error)) throw error;
    return messageOf(error);
  }
}

/** A member below the floor would admit this node, and could then never link to it. @throws KvError `JOIN_REFUSED` */
async function requireFloor(ask: JoiningOptions['ask'], address: string): Promise<void> {
  const ring = await ask(address, RING, {}).catch((error: unknown) => {
    // Such a seed refuses JOIN too, with advice that is meant for a node.
    if (error instanceof KvError && ['NOT_A_MEMBER', 'AUTH_REQUIRED'].includes(error.code)) return undefined;
    throw error;
  });
  if (ring === undefined) return;
  if (!isBelowFloor(ring)) return requireRedisBehavior(ring);
  const cause = `${address} runs an older release, in a cluster below feature level ${FLOOR_LEVEL}`;
  const remedy = `join with the release of that cluster, or first upgrade its nodes to 0.8.0 without --hold-feature-level`;
  throw definite('JOIN_REFUSED', `${cause}: ${remedy}`);
}

function isFinal(error: unknown): boolean {
  return error instanceof KvError && FINAL_CODES.includes(error.code);
}
