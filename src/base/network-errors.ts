/** Plain words for the operating system's network errors. */

const REASONS = new Map([
  ['ECONNREFUSED', 'connection refused'],
  ['ECONNRESET', 'connection reset'],
  ['ENOTFOUND', 'no such host'],
  ['EAI_AGAIN', 'temporary DNS failure'],
  ['EHOSTUNREACH', 'host unreachable'],
  ['ENETUNREACH', 'network unreachable'],
  ['ETIMEDOUT', 'connection timed out'],
]);

/** Translates the known system error codes in `text`, one for each address that was tried, to plain words. Other text is returned unchanged. */
export function reasonIn(text: string): string {
  const reasons = new Set(text.match(/\bE[A-Z_]+\b/g)?.flatMap((code) => REASONS.get(code) ?? []));
  return reasons.size === 0 ? text : [...reasons].join(', ');
}
