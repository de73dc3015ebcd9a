/** `/livez` and `/readyz`, for whoever looks after the node's process, and for whoever spreads the load. */
import type { HttpAnswer } from '../../../ports/http.js';
import type { ReadyCheck } from '../../../service/cluster.js';
import { textAnswer } from '../answers.js';
import type { HttpCall, HttpNode } from '../call.js';
import { flag } from '../parameter.js';
import type { Route } from '../route.js';

const VERBOSE = flag('verbose', 'a line for each thing that is looked at');

const TEXT = ['text/plain'];

export const HEALTH_ROUTES: readonly Route[] = [
  ...['/livez', '/healthz'].map(
    (path): Route => ({
      method: 'GET',
      path,
      summary: 'The process is alive: it answers. A node that is slow, or alone, is not to be started again.',
      parameters: [],
      answers: { 200: 'Always.' },
      gives: TEXT,
      isForProbes: true,
      run: () => textAnswer(200, 'ok\n'),
    }),
  ),
  {
    method: 'GET',
    path: '/readyz',
    summary: 'This node takes requests of clients. It does not depend on how other nodes are.',
    parameters: [VERBOSE],
    answers: { 200: 'It does.', 503: 'It starts, joins, stops, or its storage has failed.' },
    gives: TEXT,
    hasOwnErrors: true,
    isForProbes: true,
    run: ready,
  },
];

function ready(call: HttpCall): HttpAnswer {
  const checks = checksOf(call.node);
  const isReady = checks.every(({ problem }) => problem === undefined);
  const lines = call.take(VERBOSE) ? checks : checks.filter(({ problem }) => problem !== undefined);
  const text = lines.map(({ name, problem }) => `${name}: ${problem ?? 'ok'}\n`).join('');
  return textAnswer(isReady ? 200 : 503, isReady ? `${text}ok\n` : text);
}

function checksOf({ host, isStopping }: HttpNode): readonly ReadyCheck[] {
  const process = isStopping
    ? 'the node is stopping'
    : host === undefined
      ? 'the node is starting'
      : undefined;
  return [{ name: 'process', problem: process }, ...(host?.service.readiness() ?? [])];
}
