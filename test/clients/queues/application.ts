/** Runs an application of a job library: its worker on one node, and the program that submits jobs on another. */
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Test } from 'tap';
import { startServers } from '../servers.ts';
import { Tool, type ToolName } from '../tools.ts';

type CommandLine = readonly [ToolName, ...string[]];

/** Both programs start in a folder with its files, and find their node in `REDIS_URL`. */
export interface Application {
  readonly files: Readonly<Record<string, string>>;
  readonly worker: CommandLine;
  readonly producer: CommandLine;
  /** The lines that the producer must print. */
  readonly output: readonly string[];
}

const RUN_MS_MAX = 120_000;
const STOP_MS_MAX = 15_000;
/** Workers log a refused command and carry on. */
const CLIENT_ERROR = /redis\.exceptions|ResponseError|Redis::\w*Error/;

export async function checkApplication(
  t: Test,
  application: Application,
  env: NodeJS.ProcessEnv = {},
): Promise<void> {
  const { addresses } = await startServers(t);
  const cwd = await mkdtemp(join(tmpdir(), 'quoral-jobs-'));
  t.teardown(() => rm(cwd, { recursive: true, force: true }));
  for (const [name, text] of Object.entries(application.files)) await writeFile(join(cwd, name), text);
  const start = ([tool, ...args]: CommandLine, address: string) =>
    new Tool(t, tool, args, { cwd, env: { ...env, REDIS_URL: `redis://${address}` } });

  const worker = start(application.worker, addresses.at(-1)!);
  const { stdout, stderr } = await start(application.producer, addresses[0]!)
    .result(RUN_MS_MAX)
    .finally(() => stop(worker));
  const log = worker.stdout + worker.stderr;
  t.strictSame(stdout.trim().split('\n'), application.output, 'the results', { stderr, log });
  t.equal(CLIENT_ERROR.test(log), false, 'no command of the worker failed', { log });
}

/** Only a graceful shutdown ends the processes that a worker has forked. RQ's own can then linger for a minute. */
async function stop(worker: Tool): Promise<void> {
  const timer = setTimeout(() => worker.end(), STOP_MS_MAX);
  await worker.end('SIGTERM');
  clearTimeout(timer);
}
