/** Runs piped commands. Input is read as bytes, so keys and values may contain any byte except a newline. */
import { VALUE_BYTES_MAX } from '../../src/base/limits.js';
import type { ExitCode } from '../session.js';
import { losslessText } from '../text/byte-encoding.js';
import { asUtf8 } from '../transfer/input/text.js';
import { readLines } from '../transfer/line-reader.js';
import { LineRunner, type LineRunnerOptions } from './line-runner.js';

/** Allows for a value in which every byte is escaped. */
const LINE_BYTES_MAX = 2 * VALUE_BYTES_MAX + 64 * 1024;

/** Resolves with the worst exit code. @param signal interrupts the running command, and prevents the later ones. */
export async function runPipedLines(
  input: AsyncIterable<Uint8Array>,
  options: Omit<LineRunnerOptions, 'clear'>,
  signal?: AbortSignal,
): Promise<ExitCode> {
  const runner = new LineRunner({ ...options, clear: () => {} });
  signal?.addEventListener('abort', () => runner.interrupt(), { once: true });
  for await (const { number, bytes } of readLines(await asUtf8(input), LINE_BYTES_MAX)) {
    if (signal?.aborted) {
      runner.fail(`interrupted before line ${number}`);
      break;
    }
    if (bytes === undefined) runner.fail(`line ${number} is too long`);
    else if (await runner.onLine(losslessText(bytes))) break;
  }
  return runner.worst;
}
