/** ACL rules: what they grant, how they are stored, and how they are refused. */
import t from 'tap';
import { latin1Bytes } from '../../../src/base/bytes.ts';
import { Glob } from '../../../src/base/glob.ts';
import type { Operation } from '../../../src/ops/table.ts';
import { systemCrypto } from '../../../src/os/system-crypto.ts';
import { Grants } from '../../../src/service/access/grants.ts';
import { keyAccessOf, READ, READ_WRITE, WRITE } from '../../../src/service/access/key-access.ts';
import * as permissions from '../../../src/service/access/permission.ts';
import {
  applyRules,
  describeChannels,
  describeCommands,
  describeKeys,
  describePasswords,
  NO_ACCESS,
} from '../../../src/service/access/rules.ts';
import { decodeUsers, encodeUsers, type User, userNameProblem } from '../../../src/service/access/user.ts';
import { encodeBody } from '../../../src/wire/body.ts';
import { fc } from '../../support/fast-check.ts';

const NEW_USER: User = { name: 'u', salt: new Uint8Array(16), cost: 14, ...NO_ACCESS };
const context = {
  isPermission: (name: string) => ['get', 'set', 'del', 'config', 'config|set', 'config|get'].includes(name),
  sha256: systemCrypto.sha256,
  hash: async (digest: Uint8Array, { salt }: User) => systemCrypto.hmac(salt, digest),
};
const userWith = (rules: string, user = NEW_USER) => applyRules(user, rules.split(' '), context);

t.test('the last matching command rule decides', async (t) => {
  const { GET, SET, DEL, GET_CONFIG, SET_CONFIG } = permissions;
  const cases = [
    ['on', ''],
    ['+@all', 'get set del config|get config|set'],
    ['+@all -@admin', 'get set del'],
    ['+@all -config +config|get', 'get set del config|get'],
    ['+config|get -config', ''],
    ['+@write -set', 'del'],
    ['-set +@write', 'set del'],
    ['+GET -get +Get', 'get'],
    ['allcommands -del nocommands +@read', 'get'],
    ['+@all reset', ''],
  ];
  for (const [rules, expected] of cases) {
    const grants = new Grants(await userWith(rules!));
    const allowed = [GET, SET, DEL, GET_CONFIG, SET_CONFIG].filter((each) => grants.allows(each));
    t.equal(allowed.map(({ name }) => name).join(' '), expected, rules!);
  }
});

t.test('a line from Redis or Valkey may deny commands that Quoral lacks', async (t) => {
  const user = await userWith('on alldbs +@all -LOLWUT -save -client|pause -@json -json.set -lolwut -del');
  t.equal(describeCommands(user).join(' '), '+@all -save -client|pause -@json -lolwut -del');
  const grants = new Grants(user);
  t.strictSame([grants.allows(permissions.SET), grants.allows(permissions.DEL)], [true, false]);
});

t.test('one key pattern must grant all that a request needs', async (t) => {
  const cases = [
    ['on', 'k', ''],
    ['allkeys', 'k', 'r w rw'],
    ['%R~*', 'k', 'r'],
    ['%R~* %W~*', 'k', 'r w rw'],
    ['%R~k* %W~*k', 'k', 'r w'],
    ['~app:*', 'app:', 'r w rw'],
    ['~app:*', 'app', ''],
    ['~app:*', 'App:1', ''],
    ['%w~a?c', 'abc', 'w'],
    ['~a\\*', 'ab', ''],
    ['~a* resetkeys', 'a', ''],
  ];
  for (const [rules, key, expected] of cases) {
    const grants = new Grants(await userWith(rules!));
    const kinds = Object.entries({ r: READ, w: WRITE, rw: READ_WRITE });
    const allowed = kinds.filter(([, access]) => grants.allowsKey(access, latin1Bytes(key!)));
    t.equal(allowed.map(([name]) => name).join(' '), expected, `${rules} on ${key}`);
  }
});

t.test('the shortcut for prefixes agrees with the glob, at any offset', async (t) => {
  const text = fc.string({ unit: fc.constantFrom(...'ab*?[]\\\xff'), maxLength: 5 });
  const agrees = fc.property(text, text, (start, key) => {
    const pattern = `${start}*`;
    const grants = new Grants({ commands: [], keys: [{ pattern, access: READ }] });
    const expected = new Glob(latin1Bytes(pattern)).matches(latin1Bytes(key));
    return grants.allowsKey(READ, latin1Bytes(`ab${key}ab`), 2, key.length) === expected;
  });
  await t.resolves(fc.assert(agrees, { numRuns: 5000 }));
});

t.test('a write that reveals the value also needs to read', async (t) => {
  const value = new Uint8Array(1);
  const sequence = (...operations: object[]) => ({ op: 'sequence', operations });
  const cases: [object, number][] = [
    [{ op: 'get' }, READ],
    [{ op: 'set', value }, WRITE],
    [{ op: 'set', value, get: true }, READ_WRITE],
    [{ op: 'delete', get: true }, READ_WRITE],
    [{ op: 'increment' }, READ_WRITE],
    [{ op: 'setBit' }, READ_WRITE],
    [sequence(), READ],
    [sequence({ op: 'get' }), READ],
    [sequence({ op: 'set', value }), WRITE],
    [sequence({ op: 'get' }, { op: 'delete' }), READ_WRITE],
    [sequence({ op: 'unknown' }), READ_WRITE],
    [sequence(sequence({ op: 'get' })), READ_WRITE],
  ];
  for (const [operation, expected] of cases)
    t.equal(keyAccessOf(operation as Operation), expected, JSON.stringify(operation));
});

t.test('a password can be named by its text, its SHA-256 or its listed hash', async (t) => {
  const user = await userWith('>one >two >one');
  const sha = Buffer.from(systemCrypto.sha256(latin1Bytes('one'))).toString('hex');
  const [one, two] = describePasswords(user);
  t.not(one, sha);
  t.strictSame(describePasswords(await userWith(`#${sha}`)), [one]);
  t.strictSame(describePasswords(await userWith(`#${one}`, user)), [one, two]);
  for (const rule of ['<one', `!${sha}`, `!${one}`])
    t.strictSame(describePasswords(await userWith(rule, user)), [two], rule);
});

t.test('an invalid rule is refused, and a possible password is not quoted', async (t) => {
  const many = (count: number, rule: string) =>
    Array.from({ length: count }, (_, i) => `${rule}${i}`).join(' ');
  const cases: [string, RegExp][] = [
    ['+nosuch', /'\+nosuch': Unknown command/],
    ['+@nosuch', /Unknown command or category/],
    ...['-flushal', '-config|sett', '-config.set', '-@admn', '-get|k', '+lolwut', '+json.get'].map(
      (rule): [string, RegExp] => [rule, /Unknown command/],
    ),
    ['db=0,1', /Database rules are not supported/],
    ['resetdbs', /Database rules are not supported/],
    ['%X~a', /Syntax error/],
    ['~* ~a', /Adding a pattern after/],
    ['(+get)', /Selectors are not supported/],
    ['hunter2', /'\.\.\.': Syntax error/],
    ['<hunter2', /'<\.\.\.': The password you are trying to remove/],
    ['#hunter2', /exactly 64 characters/],
    [`>${'hunter2'.repeat(200)}`, /at most 1024 bytes/],
    [many(17, '>hunter2'), /at most 16 passwords/],
    [many(257, '~a'), /at most 256 patterns/],
  ];
  for (const [rules, expected] of cases) {
    const message = await userWith(rules).then(() => 'accepted', String);
    t.matchStrict(message, expected);
    t.notOk(message.includes('hunter2'));
  }
});

t.test('users survive their encoding, and their description as rules', async (t) => {
  const rule = fc.oneof(
    fc.constantFrom(
      ...'on off nopass resetkeys +get -get +@all -@all -@write +config|set >a >b &c'.split(' '),
    ),
    fc
      .tuple(fc.constantFrom('~', '%R~', '%W~'), fc.uint8Array({ min: 33, maxLength: 6 }))
      .map(([kind, bytes]) => `${kind}k${String.fromCharCode(...bytes)}`),
  );
  const survives = fc.property(fc.array(rule), async (rules) => {
    const user = await applyRules(NEW_USER, rules, context);
    const decoded = decodeUsers(encodeUsers(new Map([['u', user]]))).get('u')!;
    const described = (each: User) => [
      ...describeKeys(each),
      ...describeChannels(each),
      ...describeCommands(each),
    ];
    const rebuilt = await applyRules(NEW_USER, described(user), context);
    const summary = (each: User) =>
      [described(each), describePasswords(each), each.isEnabled, each.acceptsAnyPassword].join();
    return summary(decoded) === summary(user) && described(rebuilt).join() === described(user).join();
  });
  await t.resolves(fc.assert(survives, { numRuns: 500 }));
  for (const body of [{ format: 2, users: [] }, { format: 1, users: [{ name: 'u' }] }, 7])
    t.throws(() => decodeUsers(encodeBody(body)), /unknown format/);
});

t.test('user names', async (t) => {
  for (const name of ['app', 'zoë', 'a@b.c', '__proto__']) t.equal(userNameProblem(name), undefined, name);
  for (const name of ['', 'a b', 'a:b', 'a\n', '\ufeffa', 'a\ufffd', 'a'.repeat(65)])
    t.matchStrict(userNameProblem(name), /a user name must be/, JSON.stringify(name));
});
