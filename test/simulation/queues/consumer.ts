/** A client for blocking commands, in any protocol. */
import type { Reply } from '../../clients/resp-reply.ts';
import type { Words } from './context.ts';
import type { Wait } from './records.ts';

export const RECONNECT_MS = 200;

export const INTERRUPTIONS = ['reset', 'half-close', 'unblock'] as const;
export type Interruption = (typeof INTERRUPTIONS)[number];

export interface WaitPlan {
  /** 0 for none. */
  readonly timeoutMs: number;
  readonly interruption?: { readonly how: Interruption; readonly afterMs: number };
}

export interface Waited extends Wait {
  /** Only from a Redis client. */
  readonly reply: Reply | undefined;
}

export interface Consumer {
  readonly name: string;
  /** Describes the command in progress. */
  readonly outstanding: string | undefined;
  /** @param words a command that contains the plan's timeout. */
  wait(words: Words, plan: WaitPlan): Promise<Waited>;
  close(): Promise<void> | void;
}
