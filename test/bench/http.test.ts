import t from 'tap';
import { Payload } from '../../bench/load/payload.ts';
import type { Turn } from '../../bench/load/turn.ts';
import { type Kind, READ, WRITE } from '../../bench/load/workload.ts';
import { HttpConnection } from '../../bench/protocols/http-connection.ts';
import { httpSuite } from '../../bench/suites/http.ts';
import { SystemClock } from '../../src/os/system-clock.ts';
import type { Connection, Network } from '../../src/ports/network.ts';
import { TURN } from './results.ts';
import { helpOf, reportOf, valuesOf } from './suites.ts';

const turns = (...cpuUs: number[]): Turn[] => cpuUs.map((serverCpuUs) => ({ ...TURN, serverCpuUs }));
const result = {
  idleMsPerSecond: 12.34,
  loads: [{ workload: 'get' as const, turns: { http: turns(50, 90, 60), frames: turns(31, 30, 32) } }],
  scrapes: { count: 500, bytes: 30_733, cpuUs: 1100 },
};

t.test('the report shows medians, the cost of a scrape and idle CPU use', async (t) => {
  const text = reportOf(httpSuite, result);
  t.matchStrict(text, /get, http .* 60\.0 +0\n/);
  t.matchStrict(text, /get, native .* 31\.0 +0\n/);
  t.matchStrict(text, '/metrics: 30,733 bytes, 1.10 ms of CPU for each of 500 scrapes');
  t.matchStrict(text, 'idle: 12.3 ms per second');
  t.equal(httpSuite.isComplete!(result), true);
  const lost = [{ ...TURN, connectionsLost: 1 }];
  t.equal(
    httpSuite.isComplete!({
      ...result,
      loads: [{ workload: 'set', turns: { http: lost, frames: turns(1) } }],
    }),
    false,
  );
});

t.test('the help names every option, and wrong ones are refused', async (t) => {
  for (const name of ['nodes', 'rounds', 'idle', 'scrapes', 'json'])
    t.matchStrict(await helpOf(httpSuite), `--${name} `);
  t.throws(() => valuesOf(httpSuite, ['--nodes', '0']), { code: 'BAD_REQUEST', message: /--nodes/ });
});

t.test('only a correct response counts, however it is split', async (t) => {
  const payload = new Payload(8, 1);
  const outcomes: string[] = [];
  const sent: string[] = [];
  const raw = { write: (bytes: Uint8Array) => sent.push(Buffer.from(bytes).toString('latin1')) > 0 };
  const network = {
    connect: (_address: string, _handler: unknown, onConnect: (connection: Connection) => void) =>
      onConnect(raw as unknown as Connection),
  } as unknown as Network;
  const connection = new HttpConnection('127.0.0.1:1', { clock: new SystemClock(), payload, network });
  connection.owner = {
    onSuccess: (_connection, kind) => void outcomes.push(`done ${kind}`),
    onFailure: (_connection, key, code) => void outcomes.push(`${key} ${code}`),
  };
  await connection.open();
  const ask = (kind: Kind, key: number, ...answer: (string | Uint8Array)[]): void => {
    connection.send(kind, key, 0);
    t.equal(connection.canSend, false);
    for (const part of answer) connection.onData(Buffer.from(part as string, 'latin1'));
  };
  const value = Uint8Array.from(payload.value(7));
  ask(READ, 7, 'HTTP/1.1 200 OK\r\nContent-Le', 'ngth: 8\r\n\r\n', value.subarray(0, 3), value.subarray(3));
  ask(READ, 6, 'HTTP/1.1 200 OK\r\nContent-Length: 8\r\n\r\n', value);
  ask(READ, 5, 'HTTP/1.1 404 Not Found\r\nContent-Length: 2\r\n\r\n{}');
  ask(WRITE, 4, 'HTTP/1.1 204 No Content\r\n\r\n');
  connection.send(WRITE, 3, 0);
  connection.onClose();
  t.strictSame(outcomes, [
    `done ${READ}`,
    '6 WRONG_VALUE',
    '5 HTTP_404',
    `done ${WRITE}`,
    '3 CONNECTION_LOST',
  ]);
  t.matchStrict(sent[0], /^GET \/v1\/kv\/key:000000000007 HTTP\/1\.1\r\nHost: 127\.0\.0\.1:1\r\n\r\n$/);
  t.matchStrict(sent[3], /^PUT [\s\S]*Content-Length: 8\r\n\r\n[\s\S]{8}$/);
});
