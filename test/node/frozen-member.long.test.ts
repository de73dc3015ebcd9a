/** How long each cluster-wide read takes, in virtual time, if a member has just frozen and still counts as live. */
import t from 'tap';
import { Backups } from '../../src/features/backup/take/backups.ts';
import { BACKUP_RESUME } from '../../src/features/backup/views/rpcs.ts';
import { SCAN } from '../../src/wire/message-type.ts';
import { numberedKeys } from '../features/listing/ranges/rig.ts';
import { HttpRig } from '../gateway/http/rig.ts';
import { patch } from '../simulation/planted/planted-bug.ts';
import { BackupClient } from '../support/backup-client.ts';
import { RespClient } from '../support/resp-client.ts';
import { sessionAt, WatchRecorder } from '../support/watch-recorder.ts';

const QUICK_MS = 300;
/** These report on each member, and nothing else can tell a slow one from a frozen one. */
const EVERY_MEMBER_MS = 1600;
const UNKNOWN_SHA = '0'.repeat(40);
const KEYS = numberedKeys('k', 20);

interface Read {
  readonly name: string;
  readonly expected: RegExp;
  readonly limitMs?: number;
  /** Calls `freeze` once. The time counts from then on. */
  readonly run: (freeze: () => void) => Promise<unknown>;
}

function readsOf(rig: HttpRig, client: RespClient): Read[] {
  const { cluster } = rig;
  const frozen = (name: string, expected: RegExp, run: () => Promise<unknown>): Read => ({
    name,
    expected,
    run: (freeze) => {
      freeze();
      return run();
    },
  });
  const redis = (line: string, expected: RegExp) => frozen(line, expected, () => client.lines(line));
  const http = (path: string, expected: RegExp) =>
    frozen(path, expected, async () => (await rig.ask(`GET ${path}`)).text);
  const native = (name: string, type: number, body: Record<string, unknown>) =>
    frozen(name, /^20$/, async () => {
      const answer = await cluster.until(cluster.client('a').call(type, { limit: 100, ...body }));
      return answer.kind === 'result' ? (answer.body.entries as unknown[]).length : JSON.stringify(answer);
    });
  const watched = async (pattern: string): Promise<WatchRecorder> => {
    const recorder = new WatchRecorder(sessionAt(cluster, 'a'), pattern);
    for (let ms = 0; !recorder.isSynced && ms < 10_000; ms += 10) await cluster.run(10);
    return recorder;
  };
  const watch = async (pattern: string): Promise<number> => {
    const recorder = await watched(pattern);
    recorder.watch.close();
    return Object.keys(recorder.values()).length;
  };
  const finish = async (backup: BackupClient): Promise<number> => {
    const { size } = await backup.read();
    await backup.call({ op: 'end', isComplete: true });
    return size;
  };
  const allKeys = /(k00\d\d.*){20}/s;
  return [
    redis('SCAN 0 COUNT 100', allKeys),
    redis('SCAN 0 MATCH k* COUNT 100', allKeys),
    redis('KEYS *', allKeys),
    redis('RANDOMKEY', /k00/),
    redis('DBSIZE', /^:20$/),
    redis('INFO keyspace', /keys=20,/),
    redis('PUBSUB CHANNELS', /^\[\]$/),
    redis('PUBSUB NUMSUB news', /:0/),
    redis('PUBSUB NUMPAT', /^:0$/),
    frozen('SCRIPT EXISTS', /^\[:0\]$/, () => client.run('SCRIPT', 'EXISTS', UNKNOWN_SHA)),
    frozen('EVALSHA', /NOSCRIPT/, () => client.run('EVALSHA', UNKNOWN_SHA, '0')),
    frozen('SCRIPT LOAD', /[0-9a-f]{40}/, () => client.run('SCRIPT', 'LOAD', 'return 1')),
    redis('SLOWLOG LEN', /^:\d+$/),
    redis('ACL USERS', /default/),
    native('a scan with values, as in an export', SCAN, { values: true }),
    native('a scan with R = 1', SCAN, { r: 1 }),
    http('/v1/kv', allKeys),
    http('/v1/keys', allKeys),
    http('/v1/keys/count', /"count":20/),
    http('/v1/hotkeys', /"keys"/),
    http('/v1/status', /"serving"/),
    http('/v1/cluster', /"members"/),
    http('/metrics', /quoral_/),
    frozen('a watch of a prefix', /^20$/, () => watch('k*')),
    frozen('a watch of a key', /^1$/, () => watch('k0001')),
    {
      name: 'a second watch of a prefix',
      expected: /^20$/,
      async run(freeze) {
        const first = await watched('k*');
        freeze();
        return watch('k*').finally(() => first.watch.close());
      },
    },
    frozen('a backup', /^20$/, async () => finish(await new BackupClient(cluster, 'a').begin())),
    {
      name: 'a backup, after its cut',
      expected: /^20$/,
      async run(freeze) {
        const backup = await new BackupClient(cluster, 'a').begin();
        freeze();
        return finish(backup);
      },
    },
    {
      name: 'a backup, during its cut',
      expected: /^20$/,
      async run(freeze) {
        const { call } = Backups.prototype;
        const undo = patch(Backups.prototype, {
          call(name, rpc, request, timeoutMs) {
            if (rpc.type === BACKUP_RESUME.type) {
              undo();
              freeze();
            }
            return call.bind(this)(name, rpc, request, timeoutMs);
          },
        });
        return finish(await new BackupClient(cluster, 'a').begin());
      },
    },
    ...[
      http('/v1/status?all=true', /no answer/),
      http('/v1/overview', /"members"/),
      http('/v1/cluster/moves', /"moves":null/),
    ].map((read) => ({ ...read, limitMs: EVERY_MEMBER_MS })),
  ];
}

for (const nodes of [[...'abc'], [...'abcde']])
  t.test(`one of ${nodes.length} nodes is frozen`, async (t) => {
    const rig = await HttpRig.formed({ nodes });
    const { cluster } = rig;
    const client = await RespClient.connect(cluster, 'a');
    await client.lines(...KEYS.map((key) => `SET ${key} v`));
    await cluster.run(1000);
    const peers = sessionAt(cluster, 'a').monitor().peers();
    for (const { name, expected, limitMs = QUICK_MS, run } of readsOf(rig, client)) {
      let slowestMs = 0;
      for (const member of limitMs === QUICK_MS ? nodes.slice(1) : ['b']) {
        // The earlier freezes would lengthen the hedge delays.
        for (const peer of peers) peer.latencyMs = 1;
        let startMs = Number.NaN;
        const result = await run(() => {
          cluster.pause(member);
          startMs = cluster.clock.monotonicMs();
        });
        slowestMs = Math.max(slowestMs, cluster.clock.monotonicMs() - startMs);
        t.ok(expected.test(String(result)), `${name} without ${member}`, { result });
        cluster.resume(member);
        await cluster.run(10);
        if (slowestMs > QUICK_MS) await cluster.linked();
      }
      t.ok(slowestMs <= limitMs, `${name} takes ${Math.round(slowestMs)} ms`);
    }
  });
