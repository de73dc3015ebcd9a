/** Turns `cli/docs/recipes.md` into modules in a user's project, with a program that uses them all. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { codeBlocks, readPage } from '../docs/pages.ts';

const PROGRAM = `
import { deepStrictEqual as same, ok } from 'node:assert';
import { EventEmitter, on, once } from 'node:events';
import { connect } from 'quoral';
import { followInstances, instances, register } from './recipe-0.js';
import { lead, saveSchedule } from './recipe-1.js';
import { configurations } from './recipe-2.js';
import { logIn, logOut, userOf } from './recipe-3.js';

await using kv = await connect(process.argv[2]!, { timeoutMs: 10_000 });

function follow() {
  const lists = new EventEmitter();
  void followInstances(kv, (urls) => lists.emit('list', ...urls.sort()));
  return on(lists, 'list');
}
const urls = follow();
same((await urls.next()).value, []);
await register(kv, 'b', 'http://b', async () => {
  same((await urls.next()).value, ['http://b']);
  await register(kv, 'a', 'http://a', async () => {
    same(await instances(kv), ['http://a', 'http://b']);
    for (const each of [urls, follow()]) same((await each.next()).value, ['http://a', 'http://b']);
  });
  same((await urls.next()).value, ['http://b']);
});
same(await instances(kv), []);

const tokens: number[] = [];
await lead(kv, 'a', async (token, signal) => {
  ok(await saveSchedule(kv, token, 'term ' + tokens.push(token)));
  if (tokens.length < 3) await Promise.all([once(signal, 'abort'), kv.delete('scheduler/leader')]);
  // Work that has lost its term may throw or return.
  if (tokens.length === 1) signal.throwIfAborted();
});
same(await saveSchedule(kv, tokens[0]!, 'stale'), false);
same(await kv.getMany(['scheduler/schedule', 'scheduler/leader']), ['term 3', null]);

const configs = configurations(kv);
same((await configs.next()).value, { rateLimit: 100 });
console.error = () => void kv.set('config/api', '{"rateLimit":5}');
await kv.set('config/api', '{"rateLimit":"many"}');
same((await configs.next()).value, { rateLimit: 5 });

const id = await logIn(kv, 'ada');
ok(Number.isFinite(await kv.ttl('session:' + id)));
same([await userOf(kv, id), await logOut(kv, id), await userOf(kv, id)], ['ada', true, null]);
console.log('done');
`;

/** Writes `recipes.ts`, which takes a node's address and prints `done`, and the modules that it imports. */
export function writeRecipes(folder: string, packageName: string): void {
  const write = (name: string, code: string) =>
    writeFileSync(join(folder, name), code.replace(`'quoral'`, `'${packageName}'`));
  for (const [i, code] of codeBlocks(readPage('cli/docs/recipes.md'), 'ts').entries())
    write(`recipe-${i}.ts`, code);
  write('recipes.ts', PROGRAM);
}
