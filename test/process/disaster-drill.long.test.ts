/** The disaster drill of `cli/docs/backup.md`, with the commands that the page prints. */
import { randomBytes } from 'node:crypto';
import { rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import t from 'tap';
import { readKeyFile } from '../../cli/backup/encryption.ts';
import { newSecret } from '../../cli/commands/secret.ts';
import { connect, type KvClient } from '../../src/client/index.ts';
import { recordsIn } from '../cli/backup/backup-files.ts';
import { codeBlocks, readPage } from '../docs/pages.ts';
import { PATIENT, RealCluster } from '../support/real-cluster.ts';
import { freeAddresses } from './ports.ts';
import { run, startProgram, until } from './program.ts';
import { WriteChains } from './write-chains.ts';

const COMMAND_MS_MAX = 300_000;
/** Together several times the cache of a node, so that the backup reads from the disks. */
const BULK = new Map(
  Array.from({ length: 3000 }, (_, i) => [`bulk:${i}`, randomBytes(1000).toString('hex')]),
);
const EXPIRES_AT_MS = Date.now() + 86_400_000;

/** The words of each `kvcli` and `kvd` command, for each step of the drill. */
function drillSteps(): string[][][] {
  const section = readPage('cli/docs/backup.md')
    .split(/^## /m)
    .find((text) => text.startsWith('The disaster drill'))!;
  return codeBlocks(section, 'sh').map((block) =>
    block
      .replaceAll('\\\n', '')
      .split('\n')
      .filter((line) => line.startsWith('kv'))
      .map((line) => line.split(/ +/)),
  );
}

/** Retries, because a loaded machine may fail any request. */
async function dataOf(client: KvClient): Promise<Map<string, string>> {
  return until(
    'a scan succeeds',
    async () => {
      const data = new Map<string, string>();
      for await (const { keyText, value } of client.scan({ values: true }))
        data.set(keyText, Buffer.from(value!).toString());
      return data;
    },
    COMMAND_MS_MAX,
  );
}

t.test(
  'a secured cluster under load is backed up, destroyed, and restored elsewhere as a consistent cut',
  async (t) => {
    const [backUp, createCredentials, startNodes, restore, check, ...rest] = drillSteps();
    t.strictSame(rest, [], 'the test knows every step');
    const passwords = { password: newSecret(), 'app.password': newSecret() };
    const folder = t.testdir({ ...passwords, 'old.secret': newSecret(), 'backup.key': `${newSecret()}\n` });
    const path = (name: string) => join(folder, name);
    const security = ['--cluster-secret-file', path('old.secret'), '--password-file', path('password')];
    const old = await RealCluster.empty(t);
    const oldAddresses = await freeAddresses(4);
    let newAddresses: string[] = [];

    /** Maps the page's addresses and files to those of the test. */
    const localize = (word: string) =>
      /^(password|\w+\.(backup|key|secret|password))$/.test(word)
        ? path(word)
        : word.replace(
            /10\.0\.([01])\.(\d):7400/g,
            (_, net, host) => [oldAddresses, newAddresses][net]![host - 5]!,
          );
    const kvcli = async (...words: string[]) => {
      const [args, target] = words.at(-2) === '>' ? [words.slice(0, -2), words.at(-1)] : [words];
      const { code, stdout, stderr } = await run(t, 'kvcli', ['--timeout', '10s', ...args.map(localize)], {
        boundMs: COMMAND_MS_MAX,
      });
      if (code !== 0) throw new Error(`kvcli ${words.join(' ')} failed: ${stdout}${stderr}`);
      if (target !== undefined) await writeFile(path(target), stdout);
      return String(stdout);
    };
    const runStep = async (commands: string[][]) => {
      let output = '';
      for (const [, ...words] of commands) output += await kvcli(...words);
      return output;
    };

    // The cluster that will be lost: four nodes on the log engine, with a user.
    const options = [...security, '--storage', 'log', '--cache-mb', '1', '--bootstrap-expect', '4'];
    for (const [i, address] of oldAddresses.entries())
      (await old.add({ name: `n${i + 1}`, address, join: oldAddresses, options })).start();
    const asAdmin = ['-h', oldAddresses[0]!, '--password-file', 'password'];
    await kvcli(...asAdmin, 'health', '--wait', '5m', '--members', '4');
    const addUser = [
      'redis',
      'ACL',
      'SETUSER',
      'app',
      'on',
      `>${passwords['app.password']}`,
      '~order:*',
      '+@all',
      '-@admin',
    ];
    await until('the user exists', () => kvcli(...asAdmin, ...addUser), COMMAND_MS_MAX);
    const client = await until('the client connects', () =>
      old.client({ password: passwords.password, inFlightMax: 64 }),
    );
    await until(
      'the keys are stored',
      async () => {
        await client.setMany(BULK);
        await client.set('order:1', 'book');
        await client.set('session', 'open', { expiresAtMs: EXPIRES_AT_MS });
        return client.set('expired', 'gone', { ttlMs: 1 });
      },
      COMMAND_MS_MAX,
    );
    const chains = new WriteChains(client, 8);
    t.teardown(() => chains.stop());
    await chains.progress(200);
    await old.kill('n1');
    await chains.progress(200);

    const beforeBackup = chains.mark();
    t.matchStrict(await runStep(backUp!), /^backed up .* encrypted, .*\nverified .* encrypted\n$/);
    const afterBackup = chains.mark();
    await chains.progress(50);
    await chains.stop();
    newAddresses = await freeAddresses(startNodes!.length);
    await old.stop();

    await runStep(createCredentials!);
    await rm(path('password'));
    for (const [i, [, ...words]] of startNodes!.entries()) {
      const args = words.map((word) => (word === '/var/lib/quoral' ? path(`m${i}`) : localize(word)));
      startProgram(t, 'kvd', [...args, '--exit-with-parent'], { hasChannel: true });
    }
    t.matchStrict(await runStep(restore!), /restored .* keys and 1 user/);
    t.equal(await until('the user logs in', () => runStep(check!)), 'book');

    const password = await readKeyFile(path('new.password'));
    const restored = await until('the client connects', () =>
      connect(newAddresses, { ...PATIENT, password }),
    );
    t.teardown(() => restored.close());
    const data = await dataOf(restored);
    t.strictSame(chains.brokenChains(data, beforeBackup, afterBackup), []);
    const others = new Map([...BULK, ['order:1', 'book'], ['session', 'open']]);
    t.strictSame(
      [...others].filter(([key, value]) => data.get(key) !== value),
      [],
    );
    t.strictSame(
      [...data.keys()].filter((key) => !others.has(key) && !key.startsWith('chain:')),
      [],
    );
    t.equal((await until('the key is read', () => restored.getEntry('session')))?.expiresAtMs, EXPIRES_AT_MS);

    const withGap = new Map(data);
    withGap.delete([...data.keys()].find((key) => key.endsWith(':payment:0'))!);
    t.equal(
      chains.brokenChains(withGap, beforeBackup, afterBackup).length,
      1,
      'the check notices a missing write',
    );

    await kvcli(
      '-h',
      newAddresses[0]!,
      '--password-file',
      'new.password',
      'backup',
      '-',
      '>',
      'second.backup',
    );
    const keyed = async (name: string, key?: string) =>
      new Map(
        (await recordsIn(path(name), key)).map((record) => [Buffer.from(record.key).toString(), record]),
      );
    const [first, second] = [
      await keyed('shop.backup', await readKeyFile(path('backup.key'))),
      await keyed('second.backup'),
    ];
    t.strictSame(
      [...data.keys()].filter((key) => !isDeepStrictEqual(second.get(key), first.get(key))),
      [],
      'a backup of the restored cluster has the same records',
    );
  },
);
