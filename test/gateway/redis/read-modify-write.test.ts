/** Commands that change a key by what it holds, over a cluster of three nodes; what they answer is what Redis 7 answers. */
import t from 'tap';
import { Cluster } from '../../support/cluster.ts';
import { RespClient } from '../../support/resp-client.ts';

const NO_INTEGER = '-ERR value is not an integer or out of range';
const MAX = '9223372036854775807';
const BAD_FIELD =
  '-ERR Invalid bitfield type. Use something like i16 u8. Note that u64 is not supported but i64 is.';

type Case = readonly [command: string, reply: string];

const TABLES: Readonly<Record<string, readonly Case[]>> = {
  'SET and those around it': [
    ['SET k 1 XX', '$-1'],
    ['SET k 1 NX', '+OK'],
    ['SET k 2 NX', '$-1'],
    ['SET k 2 NX GET', '"1"'],
    ['SET k 2 XX GET', '"1"'],
    ['SET none 2 XX GET', '$-1'],
    ['SET new 1 NX GET', '$-1'],
    ['GET new', '"1"'],
    ['SET k 3 EX 100', '+OK'],
    ['SET k 4 KEEPTTL', '+OK'],
    ['TTL k', ':100'],
    ['SET k 5 GET', '"4"'],
    ['TTL k', ':-1'],
    ['SET k 5 NX XX', '-ERR syntax error'],
    ['SET k 5 KEEPTTL EX 5', '-ERR syntax error'],
    ['SET k 5 XX EX 0', "-ERR invalid expire time in 'set' command"],
    ['SET k 6 XX EXAT 1', '+OK'],
    ['GET k', '$-1'],
    ['SETNX k 1', ':1'],
    ['SETNX k 2', ':0'],
    ['GETSET k 3', '"1"'],
    ['GETSET gone 3', '$-1'],
    ['SETEX k 100 v', '+OK'],
    ['TTL k', ':100'],
    ['PSETEX k 5000 w', '+OK'],
    ['TTL k', ':5'],
    ['SETEX k 0 v', "-ERR invalid expire time in 'setex' command"],
    ['PSETEX k x v', NO_INTEGER],
    ['GETDEL k', '"w"'],
    ['GETDEL k', '$-1'],
  ],
  numbers: [
    ['INCR n', ':1'],
    ['INCRBY n 41', ':42'],
    ['DECR n', ':41'],
    ['DECRBY n 50', ':-9'],
    ['INCRBY n abc', NO_INTEGER],
    ['DECRBY n -9223372036854775808', '-ERR decrement would overflow'],
    [`SET n ${MAX}`, '+OK'],
    ['INCR n', '-ERR increment or decrement would overflow'],
    ['DECR n', ':9223372036854775806'],
    ['GET n', '"9223372036854775806"'],
    ['SET n 1x EX 100', '+OK'],
    ['INCR n', NO_INTEGER],
    ['SET n 7 KEEPTTL', '+OK'],
    ['INCR n', ':8'],
    ['TTL n', ':100'],
    ['INCRBYFLOAT f 0.1', '"0.1"'],
    ['INCRBYFLOAT f 0.2', '"0.3"'],
    ['INCRBYFLOAT f 5e3', '"5000.3"'],
    ['INCRBYFLOAT f -5000.3', '"0"'],
    ['INCRBYFLOAT f 0.024390243902439025', '"0.02439024390243903"'],
    ['INCRBYFLOAT f -0.024390243902439025', '"0"'],
    ['INCRBYFLOAT f x', '-ERR value is not a valid float'],
    ['INCRBYFLOAT f inf', '-ERR increment would produce NaN or Infinity'],
  ],
  'parts of a value': [
    ['APPEND s Hello', ':5'],
    ['APPEND s World', ':10'],
    ['SETRANGE s 5 ,you', ':10'],
    ['GET s', '"Hello,youd"'],
    ['SETRANGE s -1 x', '-ERR offset is out of range'],
    ['SETRANGE z 2 x', ':3'],
    ['STRLEN z', ':3'],
    ['SETBIT b 1 1', ':0'],
    ['SETBIT b 7 1', ':0'],
    ['GET b', '"A"'],
    ['SETBIT b 1 0', ':1'],
    ['SETBIT b -1 0', '-ERR bit offset is not an integer or out of range'],
    ['SETBIT b 1 2', '-ERR bit is not an integer or out of range'],
    ['GETBIT b 7', ':1'],
    ['GETBIT b 1', ':0'],
    ['GETBIT b 800', ':0'],
    ['GETBIT none 1', ':0'],
    ['GETBIT b 4294967296', '-ERR bit offset is not an integer or out of range'],
    ['SET b foobar', '+OK'],
    ['BITCOUNT b', ':26'],
    ['BITCOUNT b 0 0', ':4'],
    ['BITCOUNT b 1 1 byte', ':6'],
    ['BITCOUNT b 5 30 BIT', ':17'],
    ['BITCOUNT b -1 -2', ':0'],
    ['BITCOUNT b 1', '-ERR syntax error'],
    ['BITCOUNT b 0 1 x', '-ERR syntax error'],
    ['BITCOUNT b a 1', NO_INTEGER],
    ['BITCOUNT none a 1', '-ERR value is not an integer or out of range'],
  ],
  'integers among the bits': [
    ['BITFIELD f INCRBY i5 100 1 GET u4 0', '[:1, :0]'],
    ['STRLEN f', ':14'],
    ['BITFIELD f SET u8 #1 200 SET u8 #1 -1', '[:0, :200]'],
    ['BITFIELD f GET u8 8 GET i8 #1 GET i64 #100', '[:255, :-1, :0]'],
    ['BITFIELD f INCRBY u2 100 1 OVERFLOW SAT INCRBY u2 102 9', '[:1, :3]'],
    ['BITFIELD f OVERFLOW FAIL INCRBY u2 102 1 GET u2 102', '[$-1, :3]'],
    ['BITFIELD f overflow sat set i8 0 -200 get i8 0', '[:0, :-128]'],
    ['BITFIELD f overflow sat set i8 0 -9223372036854775808 get i8 0', '[:-128, :-128]'],
    ['BITFIELD f', '[]'],
    ['BITFIELD_RO f GET i8 0 INCRBY i8 0 1', '-ERR BITFIELD_RO only supports the GET subcommand'],
    ['BITFIELD_RO f GET i8 0 GET u8 #1', '[:-128, :255]'],
    ['BITFIELD none GET u8 0', '[:0]'],
    ['EXISTS none', ':0'],
    ['BITFIELD f GET u64 0', BAD_FIELD],
    ['BITFIELD f GET I8 0', BAD_FIELD],
    ['BITFIELD f GET u8 -1', '-ERR bit offset is not an integer or out of range'],
    ['BITFIELD f SET u8 0', '-ERR syntax error'],
    ['BITFIELD f SET u8 0 x', NO_INTEGER],
    ['BITFIELD f OVERFLOW x', '-ERR Invalid OVERFLOW type specified'],
  ],
  expiry: [
    ['EXPIRE k 100', ':0'],
    ['SET k v', '+OK'],
    ['EXPIRE k 100 XX', ':0'],
    ['EXPIRE k 100 GT', ':0'],
    ['EXPIRE k 100 LT', ':1'],
    ['EXPIRE k 200 LT', ':0'],
    ['EXPIRE k 200 NX', ':0'],
    ['EXPIRE k 200 gt xx', ':1'],
    ['TTL k', ':200'],
    ['EXPIRE k 1 NX XX', '-ERR NX and XX, GT or LT options at the same time are not compatible'],
    ['EXPIRE k 1 GT LT', '-ERR GT and LT options at the same time are not compatible'],
    ['EXPIRE k 1 foo', '-ERR Unsupported option foo'],
    ['EXPIRE k x', NO_INTEGER],
    [`EXPIRE k ${MAX}`, "-ERR invalid expire time in 'expire' command"],
    ['PERSIST k', ':1'],
    ['PERSIST k', ':0'],
    ['TTL k', ':-1'],
    ['PEXPIRE k 5000', ':1'],
    ['TTL k', ':5'],
    ['EXPIREAT k 4000000000', ':1'],
    ['EXPIRETIME k', ':4000000000'],
    ['PEXPIREAT k 4000000000007', ':1'],
    ['PEXPIRETIME k', ':4000000000007'],
    ['GETEX k', '"v"'],
    ['GETEX k PERSIST', '"v"'],
    ['TTL k', ':-1'],
    ['GETEX k EX 100', '"v"'],
    ['TTL k', ':100'],
    ['GETEX k EX 0', "-ERR invalid expire time in 'getex' command"],
    ['GETEX none EX 0', '$-1'],
    ['GETEX k EX 5 PERSIST', '-ERR syntax error'],
    ['EXPIRE k -1', ':1'],
    ['EXISTS k', ':0'],
    ['SET k v', '+OK'],
    ['DEL k none k', ':1'],
  ],
};

for (const [name, cases] of Object.entries(TABLES)) {
  t.test(name, async (t) => {
    const cluster = await Cluster.formed();
    const clients = await Promise.all(cluster.names.map((node) => RespClient.connect(cluster, node)));
    for (const [i, [command, reply]] of cases.entries())
      t.equal(await clients[i % clients.length]!.run(...command.split(' ')), reply, command);
  });
}

t.test('concurrent read-modify-write commands each take effect once', async (t) => {
  const cluster = await Cluster.formed();
  const clients = await Promise.all(cluster.names.map((node) => RespClient.connect(cluster, node)));
  const sums = await cluster.until(
    Promise.all(clients.map((client) => client.lines(...Array.from({ length: 50 }, () => 'INCR n')))),
  );
  t.strictSame(
    sums
      .flat()
      .map((reply) => Number(reply.slice(1)))
      .sort((a, b) => a - b),
    Array.from({ length: 150 }, (_, i) => i + 1),
    'each sum is returned once',
  );
  const deleted = await cluster.until(Promise.all(clients.map((client) => client.run('DEL', 'n'))));
  t.strictSame([...deleted].sort(), [':0', ':0', ':1'], 'one of them has deleted it');
});
