/** What nodes and the library share about commands in TRANSACT. See CLIENTS.md. */
import { crc32 } from '../base/crc32.js';
import type { Body } from './body.js';
import * as s from './schema.js';

/** The node knows `preview`, and the fields of the operation `command` that older nodes would ignore or refuse. */
export const COMMAND_STEPS_FEATURE = 'command-steps';

const VERSION = s.convert(
  s.tuple(s.count, s.count),
  ([time, node]) => ({ time, node }),
  ({ time, node }) => [time, node] as const,
);

export const DESCRIBE_RESULT = s.map({ exists: s.boolean, type: s.optional(s.string), expiry: s.count });
export const GET_RESULT = s.map({
  entry: s.nullable(s.map({ value: s.bytes })),
  version: s.fallback(s.nullable(VERSION), null),
});

export const PREVIEW_REPLY = s.map({
  /** For each distinct key, in the order of first use; null if it is absent. */
  versions: s.array(s.nullable(VERSION)),
  results: s.array(s.opaqueMap),
  /** The code and message of the first step without a result. */
  error: s.optional(s.tuple(s.string, s.string)),
});

export type Preview = s.Infer<typeof PREVIEW_REPLY>;

/** Undefined unless it is the result of a command. */
export function replyCrcOf({ reply }: Body): number | undefined {
  return reply instanceof Uint8Array ? crc32(reply) : undefined;
}
