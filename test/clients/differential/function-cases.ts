/** FUNCTION and FCALL commands whose replies must match Redis's. Redis lists in no fixed order, so only one function is ever listed. */

const lines = (text: string): string[] => text.trim().split(/\s*\n\s*/);
const commands = (text: string): string[][] => lines(text).map((line) => line.split(' '));
const library = (code: string, name = 'lib'): string =>
  `#!lua name=${name}\nlocal register, f = redis.register_function, function(...) return {...} end\n${code}`;

const SHEBANGS = [
  'lua',
  'js name=a',
  ' name=a',
  'LUA NAME="a"',
  'lua name=a name=b',
  'lua x=1',
  'js name=a-b',
  'lua name=',
  'lua name="a',
];

const TOP_LEVELS = lines(String.raw`
  x x
  x = 1
  redis.x = 1
  redis.call('ping')
  local a = nil + 1
  redis.log(redis.LOG_DEBUG, redis.REDIS_VERSION)
  register()
  register('a')
  register(1, f)
  register({}, f)
  register('a', 1)
  register('a', f, 1)
  register('a-', f)
  register('a', f) register('a', f)
  register{}
  register{1}
  register{[true] = 1}
  register{function_name = {}}
  register{function_name = 'a'}
  register{callback = 1}
  register{description = {}}
  register{flags = 1}
  register{flags = {'x'}}
  register{flags = {{}}}
  register{FUNCTION_NAME = 'Echo', callback = f, description = 'd\255', flags = {'allow-stale', 'NO-WRITES'}}`);

const CALLED = `local function call(_, args) return redis.call(unpack(args)) end
  register('call', call)
  register{function_name = 'read', callback = call, flags = {'no-writes'}}
  register('globals', function() return KEYS end)
  register('late', function() register('z', f) end)
  register('later', function() redis.register_function('z', f) end)
  register('resp', function() redis.setresp(3) return {map = {a = cjson.encode({1})}} end)`;

export const FUNCTION_CASES: readonly string[][] = [
  ['FUNCTION', 'LOAD', '#!lua name=a'],
  ...SHEBANGS.map((line) => ['FUNCTION', 'LOAD', `#!${line}\n`]),
  ...TOP_LEVELS.flatMap((code) => [
    ['FUNCTION', 'LOAD', 'REPLACE', library(code)],
    ['FUNCTION', 'LIST'],
  ]),
  ['FUNCTION', 'LOAD', library("register('a', f)")],
  ['FUNCTION', 'LOAD', library("register('ECHO', f)", 'LIB')],
  ['FUNCTION', 'LOAD', library(CALLED, 'other')],
  ['MULTI'],
  ['FCALL', 'call', '0', 'ping'],
  ...commands(`
    FCALL call 1 f:n incr f:n
    EXEC
    FCALL echo 2 a b c
    FCALL_RO ECHO 0
    FCALL_RO read 0 get f:n
    FCALL_RO call 0 get f:n
    FCALL read 0 incr f:n
    FCALL CALL 0 incr
    FCALL call 0 keys f:*
    FCALL call 0 fcall echo 0
    FCALL call 0 function flush
    FCALL globals 0
    FCALL late 0
    FCALL later 0
    FCALL resp 0
    FCALL none x
    FCALL echo x
    FCALL echo -1
    FCALL echo 1
    COMMAND GETKEYS FCALL echo 1 a b
    EVAL return(type(redis.register_function)) 0
    FUNCTION
    FUNCTION LOAD x
    FUNCTION LOAD a b
    FUNCTION LIST WITHCODE LIBRARYNAME L*
    FUNCTION LIST LIBRARYNAME
    FUNCTION LIST WITHCODE WITHCODE
    FUNCTION STATS
    FUNCTION KILL
    FUNCTION DELETE LIB
    FUNCTION DELETE lib
    FCALL echo 0
    FUNCTION FLUSH x
    FUNCTION FLUSH a b
    FUNCTION FLUSH async
    FUNCTION STATS`),
];
