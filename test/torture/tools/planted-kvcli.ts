/** kvcli with a planted bug: an import uses plain writes, and repeats one that is indeterminate. It loads modules, not the bundle. */
import { runKvcli } from '../../../cli/kvcli-main.ts';
import { StreamOutput } from '../../../cli/output/output.ts';
import { ringShares } from '../../../cli/ring-shares.ts';
import { ClusterWriter } from '../../../cli/transfer/cluster-writer.ts';
import { connect, type KvClient } from '../../../src/client/index.ts';
import { SystemClock } from '../../../src/os/system-clock.ts';
import { TcpNetwork } from '../../../src/os/tcp-network.ts';
import { patch } from '../../simulation/planted/planted-bug.ts';

let client: KvClient;
const { store } = ClusterWriter.prototype;
patch(ClusterWriter.prototype, {
  async store(write, expiry, ...rest) {
    if (write.value instanceof Uint8Array) await client.set(write.key, write.value, expiry());
    else await store.call(this, write, expiry, ...rest);
  },
});

const output = new StreamOutput(process.stdout, process.stderr, process.env);
const exitCode = await runKvcli(process.argv.slice(2), {
  connect: async (...args) => (client = await connect(...args)),
  network: (tls) => new TcpNetwork({ tls }),
  shares: ringShares,
  output,
  clock: new SystemClock(),
  env: process.env,
  input: process.stdin,
  terminal: process.stdout,
  signal: new AbortController().signal,
});
process.exit(await output.end(exitCode));
