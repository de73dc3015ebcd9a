/** Scripts, and what Redis 7.0.15 answers to a RESP3 client, as `show` in `rig.ts` writes it. */

export const REDIS_ANSWERS: Readonly<Record<string, readonly [script: string, answer: string][]>> = {
  results: [
    ['return', 'null'],
    ['return 1, 2', '1'],
    [
      'return {3.9, -3.9, -0.5, 2^53 + 2, 1e19, 0/0}',
      '[3 -3 0 9007199254740994 -9223372036854775808 -9223372036854775808]',
    ],
    ["return {true, false, 'a', {}, type, 7, nil, 8}", '[1 null <a> [] null 7]'],
    ['redis.setresp(3) return {true, false}', '[true false]'],
    ["return 'a\\0\\255'", '<a%00%ff>'],
    ["return {ok='a\\r\\nb\\0c'}", 'status a  b'],
    ["return {err='a\\r\\nb\\r\\n'}", '-a  b'],
    ["return {err=1, ok=2, 'x'}", '[<x>]'],
    ["return {1, {err='E x'}, {ok='y'}}", '[1 -E x status y]'],
    ['return {double=1.5}', 'double 1.5'],
    ["return {big_number='123'}", 'bigNumber 123'],
    ["return {verbatim_string={format='markdown', string='x'}}", 'verbatim mar:x'],
    ["return {verbatim_string={format='m', string='x'}}", 'verbatim m  :x'],
    ["return {verbatim_string={format='txt'}}", '[]'],
    ['return {map={a={1}}}', 'map[<a> [1]]'],
    ['return {set={a=1}}', 'set[<a>]'],
    ["return setmetatable({}, {__index=function() error('ran') end})", '[]'],
  ],
  'replies of commands': [
    [
      "return {redis.call('ping'), redis.call('ping').ok, redis.call('exists', 'hash')}",
      '[status PONG <PONG> 1]',
    ],
    ["return {redis.call('get', 'none') == false, redis.call('mget', 'x', 'y')}", '[1 [null null]]'],
    ["redis.setresp(3) return {redis.call('get', 'none') == nil, #redis.call('mget', 'x', 'y')}", '[true 0]'],
    [
      "return {redis.call('hgetall', 'hash'), redis.call('smembers', 'set'), redis.call('zscore', 'zset', 'm')}",
      '[[<f> <v>] [<m>] <1.5>]',
    ],
    [
      "redis.setresp(3) return {redis.call('hgetall', 'hash'), redis.call('zscore', 'zset', 'm')}",
      '[map[<f> <v>] double 1.5]',
    ],
    ["redis.setresp(3) local s = redis.call('smembers', 'set') return {s, s.set.m}", '[set[<m>] true]'],
    [
      "return {redis.call('echo', 0.5), redis.call('echo', 1e100), redis.call('echo', 2^53), redis.call('echo', 1/0)}",
      '[<0.5> <1e+100> <9007199254740992> <inf>]',
    ],
    ["return coroutine.wrap(function() return redis.call('echo', 'x') end)()", '<x>'],
  ],
  errors: [
    [
      "return redis.call('incr', 'hash')",
      '-WRONGTYPE Operation against a key holding the wrong kind of value @1',
    ],
    [
      "return redis.pcall('incr', 'hash').err",
      '<WRONGTYPE Operation against a key holding the wrong kind of value>',
    ],
    [
      "return {pcall(redis.call, 'incr', 'hash')}",
      '[null <WRONGTYPE Operation against a key holding the wrong kind of value>]',
    ],
    [
      "return {xpcall(function() redis.call('incr', 'hash') end, function(e) return type(e) end)}",
      '[null <table>]',
    ],
    ['return redis.call()', '-ERR Please specify at least one argument for this redis lib call @1'],
    ["return redis.pcall('get', {})", '-ERR Lua redis lib command arguments must be strings or integers'],
    ["local a = 1\nlocal function f()\nerror('x')\nend\nf()", '-ERR user_script:3: x @3'],
    ["error('x', 0)", '-ERR x @1'],
    ['error()', '-ERR nil @1'],
    ['error(true)', '-ERR true @1'],
    ["error('a\\nb\\0c')", '-ERR user_script:1: a b @1'],
    ["error({err='MY code'})", '-MY code @1'],
    ['return {pcall(error, {1})}', '[null [1]]'],
    ['return nil + 1', '-ERR user_script:1: attempt to perform arithmetic on a nil value @1'],
    [
      'return missing',
      "-ERR user_script:1: Script attempted to access nonexistent global variable 'missing' @1",
    ],
    ['added = 1', '-ERR user_script:1: Attempt to modify a readonly table @1'],
    [
      "loadstring('error(\"x\")', '=other')()",
      '-ERR other:1: x script: 6f67957a47c843cb7394ef182146ed3d9ec54af3, on =other:1.',
    ],
    ['return +', "-ERR Error compiling script (new function): user_script:1: unexpected symbol near '+'"],
    [
      "return 'unfinished\n",
      "-ERR Error compiling script (new function): user_script:1: unfinished string near ''unfinished'",
    ],
  ],
  shebang: [
    ['#!lua\nreturn 1', '1'],
    ["#!lua flags=no-writes,allow-stale\nerror('x')", '-ERR user_script:2: x @2'],
    ['#!lua flags=\nreturn 1', '1'],
    ['#!lua', '-ERR Invalid script shebang'],
    ['#!js\nreturn 1', '-ERR Unexpected engine in script shebang: #!js'],
    ['#!lua name=x\nreturn 1', '-ERR Unknown lua shebang option: name=x'],
    ['#!lua flags=fast\nreturn 1', '-ERR Unexpected flag in script shebang: fast'],
  ],
  'the redis table': [
    [
      "return {redis.error_reply('x'), redis.error_reply('MY x'), redis.error_reply('-MY x\\n'), redis.error_reply()}",
      '[-ERR x -MY x -MY x -ERR wrong number or type of arguments]',
    ],
    [
      "return {redis.status_reply('x'), redis.status_reply(1)}",
      '[status x -ERR wrong number or type of arguments]',
    ],
    [
      "return {redis.sha1hex(''), redis.sha1hex('a\\0\\255'), redis.sha1hex(1)}",
      '[<da39a3ee5e6b4b0d3255bfef95601890afd80709> <afdda83d63fa1a141271f2b89f2d1a822d317c0c> <356a192b7913b04c54574d18c28d46e6395428ab>]',
    ],
    ['return redis.sha1hex()', '-ERR wrong number of arguments @1'],
    ['return redis.setresp(4)', '-ERR RESP version must be 2 or 3. @1'],
    ['return redis.setresp()', '-ERR redis.setresp() requires one argument. @1'],
    [
      "return {redis.replicate_commands(), redis.set_repl(redis.REPL_ALL), redis.log(redis.LOG_DEBUG, 'x')}",
      '[1]',
    ],
    [
      'return redis.set_repl(9)',
      '-ERR Invalid replication flags. Use REPL_AOF, REPL_REPLICA, REPL_ALL or REPL_NONE. @1',
    ],
    ['return redis.log(1)', '-ERR redis.log() requires two arguments or more. @1'],
    ["return redis.log('a', 'b')", '-ERR First argument must be a number (log level). @1'],
    ["return redis.log(9, 'b')", '-ERR Invalid log level. @1'],
    ['return {redis.LOG_WARNING, redis.REPL_REPLICA}', '[3 2]'],
  ],
  'standard libraries': [
    ['return {unpack({1, 2, 3}, 2, 3)}', '[2 3]'],
    ['return unpack({1}, 0, 2^31 - 1)', '-ERR user_script:1: too many results to unpack @1'],
    ['return unpack({1}, -2^31 + 1)', '-ERR user_script:1: too many results to unpack @1'],
    ['return {_VERSION, tostring(10/2), tostring(1e15), unpack({1, 2})}', '[<Lua 5.1> <5> <1e+15> 1 2]'],
    [
      "return string.format('%d %5.2f %s %x %%d %q', 1798198177123, 1.5, 'a', 2^40, 'b')",
      '<1798198177123  1.50 a 10000000000 %d "b">',
    ],
    [
      "return string.format('%d %x %x %+05d %-4d| %#x %.3d', 2^63, 2^63, -1, 42, 7, 255, '5')",
      '<-9223372036854775808 8000000000000000 ffffffffffffffff +0042 7   | 0xff 005>',
    ],
    [
      "return string.format('%d', 'x')",
      "-ERR user_script:1: bad argument #2 to 'format' (number expected, got string) @1",
    ],
    ["return string.format('%s %d', 'x')", "-ERR user_script:1: bad argument #3 to 'format' (no value) @1"],
    [
      "return string.format('%100d', 1)",
      '-ERR user_script:1: invalid format (width or precision too long) @1',
    ],
    [
      "return {tonumber('ffffffffff', 16), tonumber('1798198177123'), tonumber(' 0x10 '), tonumber('z', 36), tonumber('1x')}",
      '[1099511627775 1798198177123 16 35]',
    ],
    ["return tonumber('1', 99)", "-ERR user_script:1: bad argument #2 to 'tonumber' (base out of range) @1"],
    [
      "return {string.rep('ab', 3), string.rep('x', -1), string.rep('', 5), ('a'):rep(2.9)}",
      '[<ababab> <> <> <aa>]',
    ],
    [
      "return string.rep('x')",
      "-ERR user_script:1: bad argument #2 to 'rep' (number expected, got no value) @1",
    ],
    ['return math.random(0)', "-ERR user_script:1: bad argument #1 to 'random' (interval is empty) @1"],
    ['return math.random(1, 2, 3)', '-ERR user_script:1: wrong number of arguments @1'],
    ["return {loadstring('return ...')(5), loadstring('+')}", '[5]'],
    ["return {select(2, loadstring('+'))}", '[<[string "+"]:1: unexpected symbol near \'+\'>]'],
    ["return {string.gsub('a b', '%w', function(c) return string.upper(c) end)}", '[<A B> 2]'],
  ],
  cjson: [
    [
      "return cjson.encode({1, 'a/\"\\n\\1\\127\\200', true, cjson.null, {}, {a=0.1}, 1e15, 1/3})",
      '<[1,"a\\/\\"\\n\\u0001\\u007f%c8",true,null,{},{"a":0.1},1e+15,0.33333333333333]>',
    ],
    ['return cjson.encode({[1]=1, [3]=3})', '<[1,null,3]>'],
    ['return cjson.encode({[1e12]=1})', '<{"1000000000000":1}>'],
    ['return cjson.encode({[1.5]=1})', '<{"1.5":1}>'],
    [
      'return cjson.encode({[1]=1, [20]=2})',
      '-ERR user_script:1: Cannot serialise table: excessively sparse array @1',
    ],
    ['return cjson.encode({1/0})', '-ERR user_script:1: Cannot serialise number: must not be NaN or Inf @1'],
    [
      'return cjson.encode({[true]=1})',
      '-ERR user_script:1: Cannot serialise boolean: table key must be a number or string @1',
    ],
    ['return cjson.encode(type)', '-ERR user_script:1: Cannot serialise function: type not supported @1'],
    ['return cjson.encode()', "-ERR user_script:1: bad argument #1 to 'encode' (expected 1 argument) @1"],
    [
      'local t = {} t[1] = t return cjson.encode(t)',
      '-ERR user_script:1: Cannot serialise, excessive nesting (1001) @1',
    ],
    [
      'local t = cjson.decode(\' {"a": [1.5e1, null, false, "\\\\u00e9\\\\ud83d\\\\ude00\\\\t"]} \').a return {t[1], t[2] == cjson.null, t[3], t[4]}',
      '[15 1 null <%c3%a9%f0%9f%98%80%09>]',
    ],
    ["return {cjson.decode('0x10'), cjson.decode('+1'), tostring(cjson.decode('-inf'))}", '[16 1 <-inf>]'],
    ["return cjson.decode('')", '-ERR user_script:1: Expected value but found T_END at character 1 @1'],
    [
      'return cjson.decode(\'{"a" 1}\')',
      '-ERR user_script:1: Expected colon but found T_NUMBER at character 6 @1',
    ],
    [
      "return cjson.decode('[1,]')",
      '-ERR user_script:1: Expected value but found T_ARR_END at character 4 @1',
    ],
    [
      "return cjson.decode('1 2')",
      '-ERR user_script:1: Expected the end but found T_NUMBER at character 3 @1',
    ],
    [
      'return cjson.decode(\'"\\\\ud800"\')',
      '-ERR user_script:1: Expected value but found invalid unicode escape code at character 2 @1',
    ],
    [
      "return cjson.decode('\"a')",
      '-ERR user_script:1: Expected value but found unexpected end of string at character 3 @1',
    ],
    ["return cjson.decode('a\\0b')", '-ERR user_script:1: JSON parser does not support UTF-16 or UTF-32 @1'],
    [
      "return cjson.decode(string.rep('[', 1001))",
      '-ERR user_script:1: Found too many nested data structures (1001) at character 1001 @1',
    ],
  ],
  // Redis would keep a change of the global table for the later scripts.
  'cjson settings': [
    [
      'return {cjson._NAME, cjson._VERSION, cjson.encode_max_depth(), cjson.decode_max_depth(), cjson.encode_sparse_array()}',
      '[<cjson> <2.1.0> 1000 1000 null 2 10]',
    ],
    [
      "local j = cjson.new() return {j.encode_keep_buffer(), j.encode_keep_buffer('off'), j.encode_keep_buffer(nil), cjson.encode_keep_buffer()}",
      '[1 null null 1]',
    ],
    ['local j = cjson.new() j.encode_number_precision(1) return j.encode({2.5, 35, 1/3})', '<[2,4e+01,0.3]>'],
    [
      'local j = cjson.new() j.encode_sparse_array(true, nil, 3) return j.encode({{[3]=1}, {[4]=1}})',
      '<[[null,null,1],{"4":1}]>',
    ],
    ['local j = cjson.new() j.encode_sparse_array(false, 0, 0) return j.encode({[3]=1})', '<[null,null,1]>'],
    [
      "local j = cjson.new() return {j.encode_invalid_numbers(true), j.encode(-1/0), j.encode_invalid_numbers('null'), j.encode({0/0})}",
      '[1 <-inf> <null> <[null]>]',
    ],
    [
      'local j = cjson.new() j.encode_max_depth(1) j.encode({{}})',
      '-ERR user_script:1: Cannot serialise, excessive nesting (2) @1',
    ],
    [
      "local j = cjson.new() j.decode_max_depth(1) j.decode('[[]]')",
      '-ERR user_script:1: Found too many nested data structures (2) at character 2 @1',
    ],
    [
      "local j = cjson.new() j.decode_invalid_numbers(false) j.decode('[-0.5,01]')",
      '-ERR user_script:1: Expected value but found invalid number at character 7 @1',
    ],
    [
      'cjson.encode_number_precision(15)',
      "-ERR user_script:1: bad argument #1 to 'encode_number_precision' (expected integer between 1 and 14) @1",
    ],
    [
      "cjson.encode_keep_buffer('null')",
      "-ERR user_script:1: bad argument #1 to 'encode_keep_buffer' (invalid option 'null') @1",
    ],
    [
      'cjson.encode_max_depth(1, 2)',
      "-ERR user_script:1: bad argument #2 to 'encode_max_depth' (found too many arguments) @1",
    ],
  ],
  bit: [
    [
      'return {bit.tobit(2^32 + 5), bit.tobit(2.5), bit.band(7, 6, 12), bit.bor(1, 2), bit.bxor(1, 3), bit.bnot(0)}',
      '[5 2 4 3 2 -1]',
    ],
    [
      'return {bit.lshift(1, 31), bit.rshift(-1, 28), bit.arshift(-16, 2), bit.rol(2^31, 1), bit.ror(1, 1), bit.bswap(1)}',
      '[-2147483648 15 -4 1 -2147483648 16777216]',
    ],
    ['return {bit.tohex(255), bit.tohex(255, -4), bit.tohex(-1, 20)}', '[<000000ff> <00FF> <ffffffff>]'],
    [
      "return bit.band('x')",
      "-ERR user_script:1: bad argument #1 to 'band' (number expected, got string) @1",
    ],
  ],
  cmsgpack: [
    [
      "return cmsgpack.pack(1, -1, 200, -129, 2^40, 1.5, 0.1, 'a', true, nil, {1}, {a=1}, {})",
      '<%01%ff%cc%c8%d1%ff%7f%cf%00%00%01%00%00%00%00%00%ca?%c0%00%00%cb?%b9%99%99%99%99%99%9a%a1a%c3%c0%91%01%81%a1a%01%90>',
    ],
    [
      "return {cmsgpack.unpack(cmsgpack.pack(-2^40, string.rep('a', 40), {1, {2}}))}",
      '[-1099511627776 <aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa> [1 [2]]]',
    ],
    ['local t = {} t[1] = t return #cmsgpack.pack(t)', '17'],
    [
      "return {{cmsgpack.unpack_one('\\1\\2\\3', 1)}, {cmsgpack.unpack_limit('\\1\\2\\3', 5)}}",
      '[[2 2] [-1 1 2 3]]',
    ],
    [
      "return cmsgpack.unpack_one('\\1', 2)",
      '-ERR user_script:1: Start offset 2 greater than input length 1. @1',
    ],
    [
      'return cmsgpack.pack()',
      "-ERR user_script:1: bad argument #0 to 'pack' (MessagePack pack needs input.) @1",
    ],
    ["return cmsgpack.unpack('\\193')", '-ERR user_script:1: Bad data format in input. @1'],
    ["return cmsgpack.unpack('\\221\\255\\255\\255\\255')", '-ERR user_script:1: Missing bytes in input. @1'],
  ],
  struct: [
    [
      "return struct.pack('>I2<i3!4bisc2d', 258, -2, 1, 2, 'ab', 'cde', 1.5)",
      '<%01%02%fe%ff%ff%01%00%00%02%00%00%00ab%00cd%00%00%00%00%00%00%00%00%00%f8?>',
    ],
    [
      "return {struct.unpack('>Hbc0sl', struct.pack('>Hbc0sl', 1, 2, 'ab', 'c', -2^40))}",
      '[1 <ab> <c> -1099511627776 16]',
    ],
    ["return {struct.unpack('B', 'abc', 2), struct.size('!bdh')}", '[98 18]'],
    [
      "return struct.unpack('i', 'a')",
      "-ERR user_script:1: bad argument #2 to 'unpack' (data string too short) @1",
    ],
    ["return struct.unpack('s', 'a')", '-ERR user_script:1: unfinished string in data @1'],
    ["return struct.unpack('c0', 'a')", "-ERR user_script:1: format 'c0' needs a previous size @1"],
    ["return struct.pack('c3', 'a')", "-ERR user_script:1: bad argument #3 to 'pack' (string too short) @1"],
    [
      "return struct.pack('q', 1)",
      "-ERR user_script:1: bad argument #1 to 'pack' (invalid format option 'q') @1",
    ],
    [
      "return struct.size('s')",
      "-ERR user_script:1: bad argument #1 to 'size' (option 's' has no fixed size) @1",
    ],
  ],
};
