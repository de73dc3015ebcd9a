/** Connects {@link runKvcli} to the real process: streams, signals, network and clock. */
import { connect } from '../src/client/index.ts';
import { SystemClock } from '../src/os/system-clock.ts';
import { TcpNetwork } from '../src/os/tcp-network.ts';
import { runKvcli } from './kvcli-main.ts';
import { StreamOutput } from './output/output.ts';
import { standardOutput } from './output/standard-output.ts';
import { ringShares } from './ring-shares.ts';
import { mayHoldSecret } from './secret-words.ts';
import { installSourceTraces } from './stack-traces.ts';

installSourceTraces(import.meta.dirname);
const args = process.argv.slice(2);
// Other users of the machine can read a process's arguments.
if (mayHoldSecret(args)) process.title = 'kvcli';
const output = new StreamOutput(standardOutput(), process.stderr, process.env);
const interrupt = new AbortController();
process.on('SIGINT', () => {
  // While `lock` runs a command, its own listener passes the signal on.
  if (process.listenerCount('SIGINT') > 1) return;
  // The first SIGINT cancels the command gracefully; the second exits immediately.
  if (interrupt.signal.aborted) process.exit(130);
  interrupt.abort();
});

const exitCode = await runKvcli(args, {
  connect,
  network: (tls) => new TcpNetwork({ tls }),
  shares: ringShares,
  output,
  clock: new SystemClock(),
  env: process.env,
  input: process.stdin,
  terminal: process.stdout,
  signal: interrupt.signal,
});
// An open standard input would keep the process alive.
process.exit(await output.end(exitCode));
