import { createHash } from 'node:crypto';
import t from 'tap';
import { LoadDriver } from '../../bench/load/driver.ts';
import { Measurement } from '../../bench/load/measurement.ts';
import { Payload } from '../../bench/load/payload.ts';
import {
  type Kind,
  LIMIT,
  type OperationSource,
  READ,
  WRITE_2,
  WriteEach,
} from '../../bench/load/workload.ts';
import { PipelineConnection } from '../../bench/protocols/pipeline-connection.ts';
import type { Connection, ConnectionHandler, Network } from '../../src/ports/network.ts';
import { Flusher } from '../../src/wire/outbox.ts';
import { TurningClock } from './scripted-network.ts';

const VALUE_BYTES = 8;
const PAYLOAD = new Payload(VALUE_BYTES, 1);

/** Reads each of the first keys once, in order. */
class ReadEach extends WriteEach {
  override readonly kind: Kind = READ;
}

class LimitEach extends WriteEach {
  override readonly kind: Kind = LIMIT;
}

class WriteEachPair extends WriteEach {
  override readonly kind: Kind = WRITE_2;
}

/** One connection under load, of which the test is the server. */
class Bench {
  readonly clock = new TurningClock();
  readonly measurement = new Measurement();
  /** The text of each write. */
  readonly received: string[] = [];
  readonly connection: PipelineConnection;
  driver: LoadDriver | undefined;
  client: ConnectionHandler | undefined;

  private constructor(pipeline: number, replicasAwaited: number, ttlMs?: number) {
    const { clock } = this;
    const connection: Connection = {
      remote: 'server:1',
      bufferedBytes: 0,
      write: (bytes) => this.received.push(Buffer.from(bytes).toString('latin1')) > 0,
      pause() {},
      resume() {},
      end() {},
      destroy: () => clock.defer(() => this.client!.onClose()),
    };
    const network: Network = {
      listen: () => Promise.reject(new Error('unused')),
      connect: (_address, client, onConnect) => {
        this.client = client;
        clock.defer(() => onConnect(connection));
      },
    };
    const shared = { clock, network, flusher: new Flusher(clock), payload: PAYLOAD };
    this.connection = new PipelineConnection('server:1', { ...shared, pipeline, replicasAwaited, ttlMs });
  }

  static async start(
    source: OperationSource,
    pipeline: number,
    replicasAwaited = 0,
    ttlMs?: number,
  ): Promise<Bench> {
    const bench = new Bench(pipeline, replicasAwaited, ttlMs);
    const opening = bench.connection.open();
    await bench.clock.advanceAsync(1);
    await opening;
    const { clock, connection, measurement } = bench;
    bench.driver = new LoadDriver({ clock, connections: [connection], source, tally: measurement });
    measurement.begin(clock.monotonicMs());
    bench.driver.start();
    await clock.advanceAsync(1);
    return bench;
  }

  /** Sends replies, and lets the connection send its next pipeline. */
  async reply(...replies: string[]): Promise<void> {
    this.client!.onData(Buffer.from(replies.join(''), 'latin1'));
    await this.clock.advanceAsync(1);
  }

  /** A summary of the received commands. */
  get commands(): string {
    const words = this.received
      .join('')
      .matchAll(/\$3\r\n(GET|SET)\r\n\$16\r\nkey:0*(\d+)|WAIT\r\n\$1\r\n(\d)/g);
    return [...words]
      .map(([, name, key, replicas]) => (name ? `${name} ${key}` : `WAIT ${replicas}`))
      .join(', ');
  }

  get outcome(): object {
    const { operations, errors } = this.measurement;
    return { operations, errors: Object.fromEntries(errors) };
  }
}

const sets = (count: number) => new WriteEach(count, (position) => position + 1);
const gets = (count: number) => new ReadEach(count, (position) => position + 1);
const bulk = (key: number) => `$${VALUE_BYTES}\r\n${Buffer.from(PAYLOAD.value(key)).toString('latin1')}\r\n`;
const OK = '+OK\r\n';

t.test('commands are encoded as a Redis client sends them', async (t) => {
  const bench = await Bench.start(sets(1), 1, 1);
  const set = `*3\r\n$3\r\nSET\r\n$16\r\nkey:000000000001\r\n${bulk(1)}`;
  t.strictSame(bench.received, [`${set}*3\r\n$4\r\nWAIT\r\n$1\r\n1\r\n$4\r\n2000\r\n`]);
  const reading = await Bench.start(gets(1), 1, 1);
  t.strictSame(reading.received, ['*2\r\n$3\r\nGET\r\n$16\r\nkey:000000000001\r\n']);
});

t.test('with a time to live, each set carries PX', async (t) => {
  const bench = await Bench.start(sets(1), 1, 0, 5000);
  t.strictSame(bench.received, [
    `*5\r\n$3\r\nSET\r\n$16\r\nkey:000000000001\r\n${bulk(1)}$2\r\nPX\r\n$4\r\n5000\r\n`,
  ]);
});

t.test("a rate limiter's script is sent once, and then called by its hash", async (t) => {
  const bench = await Bench.start(new LimitEach(2, (position) => position + 1), 1);
  await bench.reply(':1\r\n');
  await bench.reply('-NOSCRIPT no such script\r\n');
  const [first, second] = bench.received.map((text) =>
    text.split('\r\n').filter((word) => /^[^*$]/.test(word)),
  );
  t.matchStrict(first, ['EVAL', /INCR[\s\S]*PEXPIRE/, '1', 'lim:000000000001', '3600000']);
  const hash = createHash('sha1').update(first![1]!).digest('hex');
  t.strictSame(second, ['EVALSHA', hash, '1', 'lim:000000000002', '3600000']);
  t.strictSame(bench.outcome, { operations: 1, errors: { NOSCRIPT: 1 } });
});

t.test('a transaction counts as one operation, and only if all its writes succeed', async (t) => {
  const bench = await Bench.start(new WriteEachPair(5, (position) => 2 * position), 1, 1);
  t.matchStrict(bench.received, [/^\*1\r\n\$5\r\nMULTI\r\n[\s\S]*\nEXEC\r\n\*3\r\n\$4\r\nWAIT/]);
  t.equal(bench.commands, 'SET 0, SET 1, WAIT 1');
  const [queued, waited] = ['+QUEUED\r\n', ':1\r\n'];
  await bench.reply(OK, queued, queued, '*2\r\n', OK, OK);
  t.strictSame(bench.outcome, { operations: 0, errors: {} });
  await bench.reply(waited);
  await bench.reply(OK, queued, queued, '-BUSY try later\r\n', waited);
  await bench.reply(OK, '-NOPERM no\r\n', queued, '-EXECABORT discarded\r\n', waited);
  await bench.reply(OK, queued, queued, '*2\r\n', OK, '-OOM full\r\n', waited);
  await bench.reply(OK, queued, queued, '*2\r\n', OK, OK, waited);
  t.strictSame(bench.outcome, { operations: 2, errors: { BUSY: 1, NOPERM: 1, OOM: 1 } });
});

t.test('a pipeline is sent in one write, and the next one after its last reply', async (t) => {
  const bench = await Bench.start(sets(5), 3, 1);
  t.equal(bench.commands, 'SET 1, SET 2, SET 3, WAIT 1');
  t.equal(bench.received.length, 1);
  await bench.reply(OK, OK, OK);
  t.matchStrict(bench.outcome, { operations: 0 }, 'no replica is known to have them');
  t.equal(bench.received.length, 1);
  await bench.reply(':1\r\n');
  t.matchStrict(bench.outcome, { operations: 3 });
  t.equal(bench.commands, 'SET 1, SET 2, SET 3, WAIT 1, SET 4, SET 5, WAIT 1', 'and one that is not full');
  await bench.reply(OK, OK, ':2\r\n');
  t.matchStrict(bench.outcome, { operations: 5 });
  t.strictSame((bench.outcome as { errors: object }).errors, {});
  t.equal(bench.driver!.inFlight, 0);
});

t.test('no WAIT is sent after reads, or if no replicas are awaited', async (t) => {
  const reading = await Bench.start(gets(4), 2, 1);
  t.equal(reading.commands, 'GET 1, GET 2');
  await reading.reply(bulk(1), bulk(2));
  t.equal(reading.commands, 'GET 1, GET 2, GET 3, GET 4');
  const writing = await Bench.start(sets(4), 2);
  await writing.reply(OK, OK);
  t.equal(writing.commands, 'SET 1, SET 2, SET 3, SET 4');
  t.matchStrict([reading.outcome, writing.outcome], [{ operations: 2 }, { operations: 2 }]);
});

t.test('a wrong reply counts as an error, not as an operation', async (t) => {
  const cases: [source: OperationSource, replies: string[], errors: object][] = [
    [gets(2), [bulk(1), '$-1\r\n'], { ABSENT: 1 }],
    [gets(2), [bulk(1), bulk(1)], { WRONG_VALUE: 1 }],
    [gets(2), [bulk(1), '$1\r\nx\r\n'], { WRONG_SIZE: 1 }],
    [gets(2), [bulk(1), OK], { PROTOCOL: 1 }],
    [gets(2), ['-BUSY later\r\n', bulk(2)], { BUSY: 1 }],
    [sets(2), [OK, '-ERR no\r\n', ':1\r\n'], { ERR: 1 }],
    [sets(2), [OK, ':1\r\n', ':1\r\n'], { PROTOCOL: 1 }],
  ];
  for (const [source, replies, errors] of cases) {
    const bench = await Bench.start(source, 2, 1);
    await bench.reply(...replies);
    t.strictSame(bench.outcome, { operations: 1, errors }, replies.join(''));
  }
});

t.test('all writes of a pipeline fail if WAIT confirms too few replicas', async (t) => {
  const bench = await Bench.start(sets(3), 3, 2);
  await bench.reply(OK, '-OOM full\r\n', OK, ':1\r\n');
  t.strictSame(bench.outcome, { operations: 0, errors: { NOT_REPLICATED: 2, OOM: 1 } });
});

t.test('a lost connection fails its requests in flight', async (t) => {
  const cases: [name: string, lose: (bench: Bench) => unknown][] = [
    ['the server hangs up', (bench) => bench.client!.onClose()],
    ['the server sends an unexpected array', (bench) => bench.reply('*0\r\n')],
  ];
  for (const [name, lose] of cases) {
    const bench = await Bench.start(sets(4), 2, 1);
    await lose(bench);
    t.matchStrict(bench.outcome, { errors: { CONNECTION_LOST: 2 } }, name);
    t.equal(bench.connection.isOpen, false, name);
    t.equal(bench.driver!.inFlight, 0, name);
  }
});

t.test('an unsolicited reply closes the connection', async (t) => {
  const bench = await Bench.start(sets(2), 2, 1);
  await bench.reply(OK, OK, ':1\r\n');
  t.equal(bench.connection.isOpen, true);
  await bench.reply(OK);
  t.equal(bench.connection.isOpen, false);
  t.matchStrict(bench.outcome, { operations: 2 });
});

t.test('the error names an unreachable server', async (t) => {
  const clock = new TurningClock();
  const network: Network = {
    listen: () => Promise.reject(new Error('unused')),
    connect: (_address, client) => clock.defer(() => client.onClose(new Error('refused'))),
  };
  const shared = { clock, network, flusher: new Flusher(clock), payload: PAYLOAD };
  const opening = new PipelineConnection('server:9', { ...shared, pipeline: 1, replicasAwaited: 0 }).open();
  const refused = t.rejects(opening, { code: 'CONNECT_FAILED', message: /server:9: refused/ });
  await clock.advanceAsync(1);
  await refused;
});
