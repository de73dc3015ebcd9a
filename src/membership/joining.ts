/** The joining node's side of JOIN: it tries the seed addresses in turn until a member admits or rejects it. */
import { definite, type ErrorCode, KvError, messageOf } from '../base/errors.js';
import type { Body } from '../wire/body.js';
import { mapField } from '../wire/body.js';
import { type ClusterConfig, type Member, memberNamed, parseConfig } from './cluster-config.js';
import type { LevelSupport } from './feature-level.js';

export interface JoiningOptions {
  readonly seeds: readonly string[];
  readonly member: Member;
  readonly support: LevelSupport;
  /** Sends JOIN to an address and resolves with the RESULT. */
  readonly ask: (address: string, body: Body) => Promise<Body>;
  readonly pause: (milliseconds: number) => Promise<void>;
  /** Called with the reason for each failed attempt that will be retried. */
  readonly onRetry: (address: string, reason: string) => void;
  readonly isStopped: () => boolean;
}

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
    try {
      const reply = await options.ask(address, {
        member: options.member as unknown as Body,
        ...options.support,
      });
      const config = parseConfig(mapField(reply, 'config'));
      if (config !== undefined && memberNamed(config, options.member.name) !== undefined) return config;
      options.onRetry(address, 'the reply has no configuration that includes this node');
    } catch (error) {
      if (isFinal(error)) throw error;
      options.onRetry(address, messageOf(error));
    }
    await options.pause(RETRY_MS);
  }
  throw definite('CLOSED', 'the node was stopped before it had joined');
}

function isFinal(error: unknown): boolean {
  return error instanceof KvError && FINAL_CODES.includes(error.code);
}
