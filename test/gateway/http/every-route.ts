/** A request for each route, in an order in which one works after the other: for nodes on the virtual network, and for real ones. */
import { Router } from '../../../src/gateway/http/router.ts';
import { ROUTES } from '../../../src/gateway/http/routes/all.ts';
import { parseTarget } from '../../../src/gateway/http/target.ts';

export interface Example {
  /** Method and target. */
  readonly line: string;
  readonly body?: string;
  readonly status: number;
  readonly answer: RegExp;
  /** It does not end by itself. */
  readonly isEndless?: true;
}

export const EXAMPLES: readonly Example[] = [
  { line: 'GET /livez', status: 200, answer: /^ok\n$/ },
  { line: 'GET /healthz', status: 200, answer: /^ok\n$/ },
  { line: 'GET /readyz?verbose', status: 200, answer: /^process: ok\n[\s\S]*\nok\n$/ },
  { line: 'PUT /v1/kv/a/b', body: 'value', status: 204, answer: /^$/ },
  { line: 'GET /v1/kv/a%2Fb', status: 200, answer: /^value$/ },
  { line: 'GET /v1/kv/?keyBase64=YS9i', status: 200, answer: /^value$/ },
  { line: 'GET /v1/kv?prefix=a/', status: 200, answer: /^{"key":"a\/b"}\n{"end":true}\n$/ },
  { line: 'GET /v1/keys?prefix=a&delimiter=/', status: 200, answer: /^{"folder":"a\/"}\n{"end":true}\n$/ },
  { line: 'GET /v1/keys/count?prefix=a/', status: 200, answer: /^{"count":1}\n$/ },
  { line: 'GET /v1/space?prefix=a/', status: 200, answer: /^{"total":{"keys":1,/ },
  { line: 'DELETE /v1/kv/a/b', status: 204, answer: /^$/ },
  { line: 'GET /v1/kv/a/b', status: 404, answer: /"KEY_ABSENT"/ },
  { line: 'POST /v1/kv/n/incr?by=6', status: 200, answer: /^6$/ },
  { line: 'POST /v1/kv/incr?keyBase64=bg==', status: 200, answer: /^7$/ },
  {
    line: 'POST /v1/kv/batch',
    body: '{"op":"get","key":"n"}\n{"op":"delete","key":"n"}',
    status: 200,
    answer: /^{"status":200,"key":"n","value":"7".*\n{"status":204,"existed":true}\n$/,
  },
  {
    line: 'POST /v1/txn',
    body: '{"conditions":[{"key":"n","exists":false}],"operations":[{"op":"increment","key":"n"}]}',
    status: 200,
    answer: /^{"results":\[{"value":"1"}\]}\n$/,
  },
  { line: 'GET /set?key=s&value=1', status: 200, answer: /^ok\n$/ },
  { line: 'GET /get?key=s', status: 200, answer: /^1$/ },
  { line: 'GET /get/key=s', status: 200, answer: /^1$/ },
  { line: 'POST /set?key=s&value=2', status: 200, answer: /^ok\n$/ },
  { line: 'POST /set/s/3', status: 200, answer: /^ok\n$/ },
  { line: 'PUT /put', body: '{"key":"s","value":"4"}', status: 200, answer: /^ok\n$/ },
  { line: 'GET /GET', body: '{"Key":"s"}', status: 200, answer: /^"4"\n$/ },
  { line: 'PUT /PUT', body: '{"Key":"s","Value":"5"}', status: 200, answer: /^ok\n$/ },
  { line: 'GET /purge', status: 200, answer: /^0\n$/ },
  { line: 'POST /purge', status: 200, answer: /^0\n$/ },
  {
    line: 'POST /AddServer',
    body: '{"url":"http://127.0.0.1:1","weight":1}',
    status: 409,
    answer: /"JOIN_REFUSED".*--join/,
  },
  { line: 'GET /redis/get/s', status: 200, answer: /^{"result":"5"}\n$/ },
  { line: 'DELETE /delete?key=s', status: 200, answer: /^ok\n$/ },
  { line: 'POST /redis', body: '["SET","r","1"]', status: 200, answer: /^{"result":"OK"}\n$/ },
  { line: 'POST /redis/append/r', body: '2', status: 200, answer: /^{"result":2}\n$/ },
  {
    line: 'POST /redis/pipeline',
    body: '[["GET","r"],["DEL","r"]]',
    status: 200,
    answer: /^\[{"result":"12"},{"result":1}\]\n$/,
  },
  {
    line: 'POST /redis/multi-exec',
    body: '[["SET","m","1"],["INCR","m"]]',
    status: 200,
    answer: /^\[{"result":"OK"},{"result":2}\]\n$/,
  },
  { line: 'PUT /redis', body: '["SET","r","1"]', status: 200, answer: /^{"result":"OK"}\n$/ },
  { line: 'PUT /redis/append/r', body: '2', status: 200, answer: /^{"result":2}\n$/ },
  { line: 'PUT /redis/pipeline', body: '[["GET","r"]]', status: 200, answer: /^\[{"result":"12"}\]\n$/ },
  { line: 'PUT /redis/multi-exec', body: '[["DEL","r"]]', status: 200, answer: /^\[{"result":1}\]\n$/ },
  { line: 'HEAD /redis/ping', status: 200, answer: /^/ },
  { line: 'GET /v1/status', status: 200, answer: /"state":"serving"/ },
  { line: 'GET /v1/status?all', status: 200, answer: /^\[(?:{"name":.*"state":"serving".*){3}\]\n$/ },
  { line: 'GET /v1/cluster', status: 200, answer: /"epoch":\d+.*"live":\[/ },
  { line: 'GET /v1/cluster/events', status: 200, answer: /^event: cluster\ndata: {.*}\n\n/, isEndless: true },
  { line: 'GET /v1/monitor/events', status: 200, answer: /^retry: 1000\n/, isEndless: true },
  { line: 'GET /v1/watch?key=a', status: 200, answer: /^retry: 1000\n/, isEndless: true },
  { line: 'GET /v1/overview', status: 200, answer: /"text":"3 of 3 members serving".*"tolerates":1/ },
  {
    line: 'GET /v1/overview/events',
    status: 200,
    answer: /^event: overview\ndata: {.*}\n\n/,
    isEndless: true,
  },
  { line: 'GET /v1/overview/links', status: 200, answer: /"rttMs":\[\[null,/ },
  { line: 'GET /v1/cluster/moves', status: 200, answer: /"moves":null/ },
  {
    line: 'POST /v1/cluster/changes',
    body: '{"change":"pause"}',
    status: 202,
    answer: /"epoch":\d+/,
  },
  {
    line: 'POST /v1/cluster/changes',
    body: '{"change":"resume"}',
    status: 202,
    answer: /"epoch":\d+/,
  },
  { line: 'GET /v1/top?by=command&window=30s', status: 200, answer: /^{"by":"command","windowMs":30000,/ },
  { line: 'GET /v1/events?since=1&limit=1', status: 200, answer: /^{"events":\[{"at":/ },
  { line: 'GET /v1/slowlog?limit=1', status: 200, answer: /^{"entries":\[/ },
  {
    line: 'GET /v1/hotkeys?limit=3',
    status: 200,
    answer: /^{"node":"\w+","requestsPerSecond":[\d.]+,"keys":\[/,
  },
  { line: 'GET /v1/owners/a', status: 200, answer: /"slot":\d+.*"owners":\[/ },
  { line: 'GET /v1/slots', status: 200, answer: /^\[{"slot":0,.*{"slot":4095,[^{]*}\]\n$/ },
  { line: 'GET /v1/slots?compact', status: 200, answer: /"states":{"in_sync":\[/ },
  { line: 'POST /v1/repair?slot=7&timeout=10s', status: 200, answer: /"slots":1/ },
  { line: 'PUT /v1/log-level?level=warn', status: 200, answer: /^{"level":"warn"}\n$/ },
  { line: 'GET /v1/log-level', status: 200, answer: /^{"level":"\w+"}\n$/ },
  { line: 'GET /v1/openapi.json', status: 200, answer: /^{"openapi":"3\.1\.0"/ },
  { line: 'GET /v1/whoami', status: 200, answer: /^{"node":"\w+","user":"default","hasLogins":false,/ },
  { line: 'GET /', status: 200, answer: /^<!doctype html>/ },
  { line: 'GET /console/licenses.txt', status: 200, answer: /^preact [\d.]+\n\nThe MIT License/m },
  { line: 'GET /metrics', status: 200, answer: /^quoral_uptime_seconds \d/m },
];

/** Routes for which there is no example. */
export function routesWithoutExample(): readonly string[] {
  const router = new Router(ROUTES);
  const asked = new Set(
    EXAMPLES.map(({ line }) => {
      const [method = '', target = ''] = line.split(' ');
      return router.find(method, parseTarget(target).path).route;
    }),
  );
  return ROUTES.filter((route) => !asked.has(route)).map(({ method, path }) => `${method} ${path}`);
}
