/**
 * The errors that Quoral must tell from others with the same code. Frames, receipts and callbacks carry only a code and a text, so
 * {@link reasonOf} derives the reason from them, and other code decides on the reason.
 *
 * Never reword these texts: receipts store them, and other releases recognize them (`test/wire/fixtures/reasons.tsv`).
 */

/**
 * A text with variable parts or added context needs a pattern. Anchor it at an end of the message where no error with this code has
 * a user's text, so that a key or an argument cannot give a reason.
 */
type Declaration =
  | { readonly code: string; readonly text: () => string; readonly pattern?: undefined }
  | { readonly code: string; readonly text: (...parts: never[]) => string; readonly pattern: RegExp };

export const REASONS = {
  /** Scans and listings put the quoted key before the text. */
  keyHeld: {
    code: 'QUORUM_TIMEOUT',
    text: () => 'timed out waiting for a transaction that has locked the key',
    pattern: /(^|: )timed out waiting for a transaction that has locked the key$/,
  },
  behindEarlierWrite: { code: 'BUSY', text: () => 'an earlier write to the key is waiting for memory' },
  gaveUp: { code: 'TOO_LARGE', text: () => 'the write is too long for an atomic operation' },
  collectionTooLarge: {
    code: 'TOO_LARGE',
    text: (bytes: number, bytesMax: number, isLowerBound: boolean) =>
      `the collection would have ${isLowerBound ? 'at least ' : ''}${bytes} bytes, and the limit is ${bytesMax} (kvd --max-collection-size); split it over several keys`,
    pattern: /^the collection would have .* \(kvd --max-collection-size\)/,
  },
  replyTooLarge: {
    code: 'TOO_LARGE',
    text: (bytesMax: number) => `the reply exceeds ${bytesMax} bytes; ask for fewer elements`,
    pattern: /^the reply exceeds /,
  },
  /** The limit of a long run, which no further run lifts. */
  stepLimit: {
    code: 'TOO_LARGE',
    text: (steps: number, isScript: boolean) =>
      `${isScript ? 'Script exceeded the limit' : 'the request exceeds the work limit'} of ${steps} steps; split its work, or raise --max-script-steps`,
    pattern: /; split its work, or raise --max-script-steps$/,
  },
  scriptKilled: { code: 'BAD_REQUEST', text: () => 'Script killed by user with SCRIPT KILL...' },
  corruptRecord: {
    code: 'STORAGE_FAILED',
    text: () => 'the record stored on this replica fails its checksum',
    pattern: /the record stored on this replica fails its checksum$/,
  },
  pagesGone: {
    code: 'QUORUM_UNAVAILABLE',
    text: () => 'no reachable replica has all pages of the collection; try again',
  },

  // Clients decide on these. The library puts the request after the text.
  invalidCursor: { code: 'BAD_REQUEST', text: () => 'invalid cursor', pattern: /^invalid cursor/ },
  listedKeysChanging: {
    code: 'CONFLICT',
    text: () => 'the listed keys kept changing, so the transaction had no effect; try again',
    pattern: /^the listed keys kept changing/,
  },
  groupExists: {
    code: 'BAD_REQUEST',
    text: () => 'BUSYGROUP Consumer Group name already exists',
    pattern: /^BUSYGROUP /,
  },
  unknownOperation: {
    code: 'BAD_REQUEST',
    text: (name: string) => `unknown atomic operation ${JSON.stringify(name)}`,
    pattern: /^unknown atomic operation/,
  },
  /** A node of 0.8.0 gives it for a condition on a range. */
  incompleteCondition: {
    code: 'BAD_REQUEST',
    text: () => 'a condition needs either "if", or "value" as bytes',
    pattern: /^(conditions\[\d+\]: )?a condition needs either "if"/,
  },

  // kvcli decides on these refusals of a connection.
  tlsRequired: {
    code: 'PROTOCOL',
    text: () => 'this node requires TLS: connect with TLS, as with --tls, quorals://, rediss:// or https://',
    pattern: /^this node requires TLS/,
  },
  certificateRequired: {
    code: 'AUTH_REQUIRED',
    text: (who: string, problem: string) =>
      `this node requires a TLS certificate from ${who}, but ${problem}`,
    pattern: /^this node requires a TLS certificate /,
  },

  // The console decides on these refusals of a cluster change.
  replicaShortage: {
    code: 'BAD_REQUEST',
    text: (shortage: string) =>
      `${shortage}: add a node first, lower the replica count, or override with --force`,
    pattern: /^only \d+ members? would store data, .*, or override with --force$/,
  },
  lossRisk: {
    code: 'QUORUM_UNAVAILABLE',
    text: (risk: string, advice: string) => `${risk}: ${advice}, or override with --accept-loss`,
    pattern: /, or override with --accept-loss$/,
  },
  lossRiskAndShortage: {
    code: 'QUORUM_UNAVAILABLE',
    text: (risk: string, shortage: string, advice: string) =>
      `${risk}, and ${shortage}: ${advice}, or override with --accept-loss --force`,
    pattern: /, or override with --accept-loss --force$/,
  },
} as const satisfies Record<string, Declaration>;

export type Reason = keyof typeof REASONS;

const DECLARATIONS = Object.entries(REASONS) as [Reason, Declaration][];

/** Undefined for any other error. A script's own error has the code `SCRIPT_FAILED` or none, so it never has a reason. */
export function reasonOf(error: { readonly code: string; readonly message: string }): Reason | undefined {
  for (const [reason, { code, text, pattern }] of DECLARATIONS) {
    if (code !== error.code) continue;
    if (pattern === undefined ? error.message === text() : pattern.test(error.message)) return reason;
  }
  return undefined;
}

/** The step of a commit that an error of any code begins with, such as `operations[1]`, and the text after it. */
export function failedStepOf(error: {
  readonly message: string;
}):
  | { readonly list: 'conditions' | 'operations'; readonly index: number; readonly rest: string }
  | undefined {
  const [, list, index, rest = ''] = /^(conditions|operations)\[(\d+)\](.*)/s.exec(error.message) ?? [];
  return list === 'conditions' || list === 'operations' ? { list, index: Number(index), rest } : undefined;
}
