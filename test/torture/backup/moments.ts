/** Two ways to get the ledger's keys at a moment of a backup directory. */
import { type Chain, type Moment as ChainMoment, timeText } from '../../../cli/backup/chain/chain.ts';
import { recordsOf } from '../../../cli/backup/chain/moment.ts';
import { latin1 } from '../../../src/base/bytes.ts';
import { Program, type ProgramName } from '../../process/program.ts';
import { NO_FOUNDER_WAIT, RealCluster } from '../../support/real-cluster.ts';
import { HASH, type Moment, PREFIX } from './ledger.ts';

export interface Programs {
  readonly kvd: ProgramName;
  readonly kvcli: ProgramName;
}

/** Uses the reader of `kvcli restore`, and leaves out the hash. */
export async function readMoment(chain: Chain, moment: ChainMoment): Promise<Moment> {
  const wants = (key: Uint8Array) => latin1(key).startsWith(PREFIX) && latin1(key) !== HASH;
  const values = new Map<string, string>();
  for await (const batch of recordsOf(chain, moment, { wants, signal: new AbortController().signal }))
    for (const { key, value } of batch) values.set(latin1(key), latin1(value as Uint8Array));
  return { atMs: moment.atMs, values, hasFields: false };
}

/** Runs `kvcli restore --at` into a new node. @throws Error if that fails. */
export async function restoreMoment(
  chain: Chain,
  { atMs }: ChainMoment,
  programs: Programs,
): Promise<Moment> {
  const cluster = await RealCluster.create();
  try {
    await (await cluster.add({ name: 'n1', program: programs.kvd })).up('none', NO_FOUNDER_WAIT);
    const at = timeText(atMs + 1);
    await runKvcli(programs, ['-h', cluster.addresses[0]!, 'restore', chain.path, '--at', at]);
    const client = await cluster.client();
    const values = new Map<string, string>();
    for await (const { key, value } of client.scan({ prefix: PREFIX, values: true, anyType: true }))
      if (latin1(key) !== HASH) values.set(latin1(key), latin1(value!));
    for (const [field, value] of Object.entries(await client.hashGetAll(HASH)))
      values.set(`${HASH}:${field}`, value);
    return { atMs, values, hasFields: true };
  } finally {
    await cluster.stop();
  }
}

/** @throws Error with its output, unless it exits with 0. */
export async function runKvcli({ kvcli }: Programs, args: readonly string[]): Promise<void> {
  const program = new Program(kvcli, args);
  if ((await program.ended()).code !== 0) throw new Error(`kvcli has failed\n${program.tail()}`);
}
