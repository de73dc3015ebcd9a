/** Runs piped commands. Input is read as bytes, so keys and values may contain any byte except a newline. */
import { VALUE_BYTES_MAX } from '../../src/base/limits.ts';
import type { ExitCode } from '../session.ts';
import { losslessText } from '../text/byte-encoding.ts';
import { asUtf8 } from '../transfer/input/text.ts';
import { readLines } from '../transfer/line-reader.ts';
import { LineRunner, type LineRunnerOptions } from './line-runner.ts';

/** Allows for a value in which every byte is escaped. */
const LINE_BYTES_MAX = 2 * VALUE_BYTES_MAX + 64 * 1024;

interface ScriptOptions extends Pick<LineRunnerOptions, 'run' | 'note'> {
  /** Why further commands would not do what the script means, if that is so. */
  readonly stopReason?: () => string | undefined;
}

/** Resolves with the worst exit code. @param signal interrupts the running command, and prevents the later ones. */
export async function runPipedLines(
  input: AsyncIterable<Uint8Array>,
  options: ScriptOptions,
  signal?: AbortSignal,
): Promise<ExitCode> {
  let lineNumber = 0;
  const mustStop = (): boolean => {
    const reason = options.stopReason?.();
    if (reason !== undefined) runner.fail(`stopped before line ${lineNumber}, because ${reason}`);
    return reason !== undefined;
  };
  const runner = new LineRunner({ ...options, mustStop, clear: () => {} });
  signal?.addEventListener('abort', () => runner.interrupt(), { once: true });
  for await (const { number, bytes } of readLines(await asUtf8(input), LINE_BYTES_MAX)) {
    lineNumber = number;
    if (signal?.aborted) {
      runner.fail(`interrupted before line ${number}`);
      break;
    }
    if (bytes === undefined) runner.fail(`line ${number} is too long`);
    else if (await runner.onLine(losslessText(bytes))) break;
  }
  return runner.worst;
}
