/** Asks the node for the slot of a key while the user types it. */
import { definite } from '../../../../src/base/errors.ts';
import { keyLengthProblem } from '../../../../src/base/limits.ts';
import { requestJson } from '../../api/client.ts';
import { type Resource, useResource } from '../../api/use-resource.ts';
import { toBase64 } from '../../format.ts';
import { parseEscaped } from '../keys/escapes.ts';

const TYPING_PAUSE_MS = 150;

/** The data is undefined for an empty key. */
export function useKeySlot(key: string): Resource<number | undefined> {
  return useResource(async (signal) => (key === '' ? undefined : slotOfKey(key, signal)), [key]);
}

async function slotOfKey(key: string, signal: AbortSignal): Promise<number> {
  // With the escapes that the view Keys shows, so that a key can be copied from there.
  const { value: bytes, problem: typo } = parseEscaped(key);
  if (bytes === undefined) throw definite('BAD_REQUEST', typo);
  const problem = keyLengthProblem(bytes.length);
  if (problem !== undefined) throw problem;
  await new Promise((resolve) => setTimeout(resolve, TYPING_PAUSE_MS));
  // In the path, the browser would normalize a key such as `..`.
  const query = { keyBase64: toBase64(bytes) };
  return (await requestJson<{ slot: number }>('v1/owners/', { query, signal })).slot;
}
