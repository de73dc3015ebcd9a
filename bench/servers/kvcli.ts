/** Runs this build's kvcli against a temporary cluster. */
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { Address } from '../../src/ports/network.ts';

export const KVCLI = join(import.meta.dirname, '../../cli/kvcli.js');

/** @returns the counts in its JSON result. @throws Error if the command fails. */
export async function runKvcli(
  addresses: readonly Address[],
  args: readonly string[],
): Promise<Readonly<Record<string, number>>> {
  const words = [KVCLI, '-h', addresses.join(','), '--json', ...args];
  // An empty environment keeps the user's QUORAL_* variables away from the temporary cluster.
  const { stdout } = await promisify(execFile)(process.execPath, words, { env: {} });
  return JSON.parse(stdout);
}
