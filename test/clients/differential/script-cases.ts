/**
 * Script commands whose replies must match Redis's: conversions on the wire, and the errors of the commands and of
 * `redis.call`. They expect the keys `s:text` and `s:number`. `test/scripting/` compares the language and its libraries.
 */
import { FUNCTION_CASES } from './function-cases.ts';

const lines = (text: string): string[] => text.trim().split(/\s*\n\s*/);

const RETURNED = lines(String.raw`
  nil
  true
  false
  -3.99
  2^53 + 2
  'a\0\255\r\n'
  {1, 'two', {3, {true, false}}, nil, 5}
  {}
  {ok = 'FINE \255'}
  {err = 'MINE \255'}
  {{ok = 'in'}, {err = 'ERR in'}}
  redis.error_reply('ERR it may have happened')
  redis.status_reply('a\r\nb')
  {double = 3.5}
  {double = -1/0}
  {big_number = '123456789012345678901234567890'}
  {map = {a = 1}}
  {set = {a = true}}
  {verbatim_string = {format = 'md', string = 'a\255'}}
  {KEYS, ARGV}
  redis.call('get', KEYS[1])
  redis.call('get', 's:none')
  redis.call('mget', KEYS[1], 's:none')
  redis.call('set', 's:new', 1e15)
  redis.call('get', 's:new')
  redis.call('incrby', 's:number', 0)
  redis.call('keys', 's:t?xt')
  redis.call('scan', 0, 'match', 's:t*', 'count', 1000, 'type', 'STRING')
  redis.call('scan', 0, 'count', 0)
  {redis.call('select', 9), redis.call('randomkey'), redis.call('incr', 'k'), redis.call('randomkey'), redis.call('dbsize'), redis.call('del', 'k'), redis.call('keys', '*')}
  redis.call('ping')
  redis.call('echo', 0.5)
  redis.call('select', 0)
  #redis.call('time')
  type(redis.call('get', 's:none'))
  redis.call('select', 16)
  {redis.call('select', 1), redis.call('get', KEYS[1]), redis.call('incr', KEYS[1])}
  redis.call('incr', KEYS[1])
  redis.pcall('incr', KEYS[1])
  select(2, pcall(redis.call, 'incr', KEYS[1]))
  redis.call('nothing')
  redis.call('config', 'nothing')
  redis.call('config')
  redis.call('get')
  redis.call('multi')
  redis.call('watch', 'k')
  redis.call('eval', 'return 1', 0)
  redis.call('script', 'flush')
  redis.call('config', 'get', 'save')
  redis.call('shutdown')
  redis.call()
  redis.call('get', {})
  error('raised')
  error({err = 'MINE raised'})
  missing
  (`);

const WRITE = "return redis.call('set', KEYS[1], 'text')";
const UNKNOWN_SHA = 'f'.repeat(40);
/** Of `return 1`. */
const SHA = 'e0e1f9fabfc9d4800c877a703b823ac0578ff8db';

export const SCRIPT_CASES: readonly (readonly string[])[] = [
  ...[2, 3].flatMap((protocol) =>
    RETURNED.map((value) => [
      'EVAL',
      `redis.setresp(${protocol}) return ${value}`,
      '1',
      's:text',
      'argument',
    ]),
  ),
  ...['EVAL', 'EVAL_RO'].flatMap((name) =>
    ['', '#!lua\n', '#!lua flags=no-writes\n', '#!lua flags=x\n', '#!js\n', '#!lua a=b\n'].map((shebang) => [
      name,
      shebang + WRITE,
      '1',
      's:text',
    ]),
  ),
  ['EVAL', 'return KEYS', '2', '', 's:text'],
  ...FUNCTION_CASES,
  ['SCRIPT', 'LOAD', 'return 1'],
  ...lines(`
    EVAL return
    EVAL return x
    EVAL return -1
    EVAL return 2 a
    EVALSHA short x
    EVALSHA ${UNKNOWN_SHA} x
    EVALSHA ${UNKNOWN_SHA} 0
    EVALSHA ${SHA.toUpperCase()} 0
    EVALSHA_RO ${SHA} 2 a b
    SCRIPT
    SCRIPT NOTHING
    SCRIPT LOAD (
    SCRIPT EXISTS ${SHA} ${UNKNOWN_SHA} short
    SCRIPT KILL
    SCRIPT FLUSH NOW
    SCRIPT FLUSH SYNC x
    SCRIPT FLUSH sync
    EVALSHA ${SHA} 0
    COMMAND GETKEYS EVAL x 2 a b c
    COMMAND GETKEYS EVALSHA_RO x 0 a
    COMMAND GETKEYS EVAL x 3 a
    COMMAND GETKEYS EVAL x -1 a`).map((line) => line.split(' ')),
];
