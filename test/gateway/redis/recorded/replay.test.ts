/** Three nodes give the replies and events of each recording. The subscriber is on another node than the writer. */
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import type { Reply } from '../../../clients/resp-reply.ts';
import { Cluster } from '../../../support/cluster.ts';
import { projectRoot } from '../../../support/project-root.ts';
import { RespClient } from '../../../support/resp-client.ts';
import { EVENTS, linesOf, play } from './recording.ts';

const FOLDER = join(projectRoot(), 'test/gateway/redis/recorded');
/** A node reports an expiry that nobody reads a few seconds later than Redis. */
const SWEEP_MS = 5000;
/** The lines in which a node differs on purpose, with its own replies. */
const INTENDED: ReadonlySet<unknown> = new Set([
  // Redis documents the conditions as exclusive, but checks that only if NX or XX comes first. Valkey refuses both orders.
  'SET k a IFEQ a NX\t-ERR syntax error',
  'SET k a IFNE a NX\t-ERR syntax error',
]);

for (const name of readdirSync(FOLDER).filter((file) => file.endsWith('.tsv')))
  t.test(name, async (t) => {
    const cluster = await Cluster.formed();
    const client = await RespClient.connect(cluster, 'a');
    const subscriber = await RespClient.connect(cluster, 'b');
    await subscriber.run('PSUBSCRIBE', EVENTS);
    const events: Reply[] = [];
    subscriber.onReply = (message) => events.push(message);
    const server = {
      ask: async (words: string[]) => (await cluster.until(client.ask(...words)))!,
      sleep: (ms: number) => cluster.run(ms + SWEEP_MS),
      takeEvents: () => cluster.run(10).then(() => events.splice(0)),
    };
    const recorded = linesOf(join(FOLDER, name));
    const played = await play(server, recorded);
    const differences = recorded.flatMap((line, i) =>
      line === played[i] || INTENDED.has(played[i])
        ? []
        : [{ line: i + 2, recorded: line, played: played[i] }],
    );
    t.strictSame(differences, []);
  });
