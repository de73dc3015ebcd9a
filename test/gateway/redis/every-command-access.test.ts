/** Who may run each command of the table. A new command fails here until it has an example in `every-command.ts`. */
import t from 'tap';
import * as permissions from '../../../src/service/access/permission.ts';
import { succeeded } from '../../support/resp-client.ts';
import {
  ADMINISTRATIVE,
  BEFORE_LOGIN,
  BY_NAME,
  HARMLESS,
  nameOf,
  SUBSCRIBING,
  WRITES,
} from './every-command.ts';
import { SecuredRig } from './secured-rig.ts';

/** Of the records that a node keeps about itself, which change with time. */
const BOOKKEEPING_PREFIX = '\xff\xff';
const READ_ONLY = '%R~* +@read +@connection +@transaction +info -@admin';

const rig = await SecuredRig.formed();
await rig.admin.lines('SET k 1 EX 100000', 'CONFIG SET slowlog-log-slower-than 0 slowlog-max-len 10000');

/** The stored records, including the users, and what a command could change about the node or another client. */
async function state(): Promise<unknown> {
  const [config, name, oldestSlow, calls] = await rig.admin.lines(
    'CONFIG GET *',
    'CLIENT GETNAME',
    'SLOWLOG GET -1',
    'INFO commandstats',
  );
  return {
    stored: [...rig.cluster.disk('a').content]
      .filter(([key]) => !key.startsWith(BOOKKEEPING_PREFIX))
      .map(([key, value]) => [key, Buffer.from(value).toString('hex')]),
    config,
    name,
    oldestSlow: oldestSlow!.slice(oldestSlow!.lastIndexOf('[:')),
    hasStatistics: calls!.includes('cmdstat_set:calls=1,'),
    isRunning: rig.cluster.isRunning('a'),
  };
}

t.test('every command and subcommand is classified once', async (t) => {
  // A container that needs a subcommand never runs itself.
  const runnable = [...BY_NAME].filter(([, { table, arity }]) => table === undefined || arity === -1);
  t.strictSame(
    [...BEFORE_LOGIN, ...HARMLESS, ...SUBSCRIBING, ...WRITES, ...ADMINISTRATIVE].map(nameOf).sort(),
    runnable.map(([name]) => name).sort(),
  );
  const inCategory = (category: permissions.Category) =>
    [...BY_NAME.keys()].filter((name) => BY_NAME.get(name)!.permission.categories.includes(category)).sort();
  t.strictSame(inCategory('write'), WRITES.map(nameOf).sort());
  // ROLE has Redis's categories, although every user may run it.
  t.strictSame(inCategory('admin'), [...ADMINISTRATIVE.map(nameOf), 'role'].sort());
});

t.test('the permissions of the other protocols agree with the table', async (t) => {
  const constants = Object.values(permissions).filter((value) => 'categories' in value);
  for (const permission of new Set([...constants, ...Object.values(permissions.OF_OPERATION)])) {
    const expected = permissions.OWN_PERMISSIONS.includes(permission) ? undefined : permission;
    t.strictSame(BY_NAME.get(permission.name)?.permission, expected, permission.name);
  }
});

t.test('without a login, only the login commands run', async (t) => {
  const [client, before] = [await rig.connect(), await state()];
  // One connection may not send them all before a login.
  for (const lines of [HARMLESS, SUBSCRIBING, WRITES, ADMINISTRATIVE]) {
    const replies = await rig.pipeline(await rig.connect(), ...lines);
    for (const [i, line] of lines.entries())
      t.matchStrict(replies[i], /^-(EXECABORT .*: )?NOAUTH Authentication required\.$/, line);
  }
  t.matchStrict(await rig.pipeline(client, ...BEFORE_LOGIN), [
    /^-WRONGPASS/,
    /^-NOAUTH HELLO/,
    '+RESET',
    '+OK',
  ]);
  t.strictSame(await state(), before);
});

t.test(
  'a read-only user is refused every write and every administrative command, also in MULTI',
  async (t) => {
    const [client, before] = [await rig.user('reader', READ_ONLY), await state()];
    for (const line of [...WRITES, ...ADMINISTRATIVE]) {
      const refusal = `-NOPERM User reader has no permissions to run the '${nameOf(line)}' command`;
      t.strictSame(
        await rig.pipeline(client, line, 'MULTI', line, 'EXEC'),
        [refusal, '+OK', refusal, '-EXECABORT Transaction discarded because of previous errors.'],
        line,
      );
    }
    t.strictSame(await state(), before);
  },
);

t.test('a user with every command but only read access to keys cannot write', async (t) => {
  const [client, before] = [await rig.user('viewer', '%R~* +@all'), await state()];
  for (const line of WRITES) t.matchStrict(await client.lines(line), [/^-NOPERM .* (a key|all keys)/], line);
  t.strictSame(await state(), before);
});

t.test('the commands outside @write and @admin change nothing', async (t) => {
  const [client, before] = [await rig.user('other', '~* &* +@all -@write -@admin'), await state()];
  // These errors come from the command itself, so they too prove that it ran.
  const ownError =
    /^-(WRONGTYPE|NOSCRIPT|NOTBUSY|ERR (Quoral does not track|DISCARD without|This instance has cluster|Function not found|QUORAL TRACKING SYNC needs))/;
  for (const line of [...HARMLESS, ...SUBSCRIBING]) {
    const reply = await client.run(...line.split(' '));
    t.ok(ownError.test(reply) || succeeded(reply), line);
  }
  t.strictSame(await state(), before);
});
