import t from 'tap';
import { type HttpSettings, httpAddressOf, serveHttp } from '../../src/server/serve-http.ts';
import { freePorts, HOST } from '../process/ports.ts';

const settings: HttpSettings = {
  listen: '10.0.0.1:7400',
  advertise: '',
  http: '',
  httpAdvertise: [],
  httpKeepAlive: 65,
};

t.test('peers learn the advertised HTTP address of a node', async (t) => {
  const cases: [given: Partial<HttpSettings>, address: string][] = [
    [{}, ''],
    [{ httpAdvertise: ['n1.example:80'] }, ''],
    [{ http: '127.0.0.1:8400' }, '127.0.0.1:8400'],
    [{ http: '0.0.0.0:8400' }, '10.0.0.1:8400'],
    [{ http: '[::]:8400', advertise: '[fd00::1]:7400' }, '[fd00::1]:8400'],
    [{ http: '0.0.0.0:8400', httpAdvertise: ['n1.example:80', 'kv.example:80'] }, 'n1.example:80'],
  ];
  for (const [given, address] of cases)
    t.equal(httpAddressOf({ ...settings, ...given }), address, JSON.stringify(given));
});

t.test('the keep-alive timeout follows its option', async (t) => {
  const http = `${HOST}:${(await freePorts(1))[0]}`;
  const nothing = (): void => {};
  const log = {
    level: 'info',
    debug: nothing,
    info: nothing,
    warn: nothing,
    audit: nothing,
    error: nothing,
  } as const;
  const port = await serveHttp({ ...settings, http, httpKeepAlive: 620 }, log, () => undefined);
  t.teardown(() => port?.close());
  const response = await fetch(`http://${http}/livez`);
  t.strictSame([await response.text(), response.headers.get('keep-alive')], ['ok\n', 'timeout=620']);
});
