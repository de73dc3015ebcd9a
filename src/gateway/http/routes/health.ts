/** Health probes: `/livez` for process supervisors, and `/readyz` for load balancers and orchestrators. */
import type { HttpResponse } from '../../../ports/http.ts';
import type { ReadyCheck } from '../../../service/cluster/readiness.ts';
import type { HttpContext, HttpNode } from '../context.ts';
import { flag } from '../parameter.ts';
import { textResponse } from '../responses.ts';
import type { Route } from '../route.ts';

const VERBOSE = flag('verbose', 'list every check, including those that pass');
const QUORUM = flag('quorum', 'also fail while the node is cut off from its cluster, or is being removed');
const REPLICA = flag(
  'replica',
  'like `quorum`, and also fail while the node recovers or resyncs, or a live member does not reach it',
);

const TEXT = ['text/plain'];

export const HEALTH_ROUTES: readonly Route[] = [
  ...['/livez', '/healthz'].map(
    (path): Route => ({
      method: 'GET',
      path,
      summary:
        'Liveness probe. Succeeds whenever the process responds, even if the node is cut off from its peers.',
      parameters: [],
      responses: { 200: 'Always.' },
      produces: TEXT,
      isProbe: true,
      login: 'never',
      run: () => textResponse(200, 'ok\n'),
    }),
  ),
  {
    method: 'GET',
    path: '/readyz',
    summary:
      'Readiness probe. Succeeds while this node accepts client requests. Its peers count only with `quorum` or `replica`.',
    parameters: [VERBOSE, QUORUM, REPLICA],
    responses: {
      200: 'The node is ready.',
      503: 'The node is starting, joining or stopping, or its storage or clock is unusable, or a requested check fails.',
    },
    produces: TEXT,
    hasOwnErrors: true,
    isProbe: true,
    login: 'never',
    run: ready,
  },
];

function ready(context: HttpContext): HttpResponse {
  const { node } = context;
  const checks = [...checksOf(node)];
  if (context.param(QUORUM) || context.param(REPLICA)) checks.push(quorumCheck(node));
  if (context.param(REPLICA)) checks.push(...(node.host?.service.replicaReadiness() ?? []));
  const isReady = checks.every(({ problem }) => problem === undefined);
  const lines = context.param(VERBOSE) ? checks : checks.filter(({ problem }) => problem !== undefined);
  const text = lines.map(({ name, problem }) => `${name}: ${problem ?? 'ok'}\n`).join('');
  return textResponse(isReady ? 200 : 503, isReady ? `${text}ok\n` : text);
}

function checksOf({ host, isStopping }: HttpNode): readonly ReadyCheck[] {
  const process = isStopping
    ? 'the node is stopping'
    : host === undefined
      ? 'the node is starting'
      : undefined;
  return [{ name: 'process', problem: process }, ...(host?.service.readiness() ?? [])];
}

function quorumCheck({ host }: HttpNode): ReadyCheck {
  host?.service.routing.update();
  const isFit = host?.service.routing.isFit === true;
  return {
    name: 'quorum',
    problem: isFit ? undefined : 'the node is cut off from its cluster, or is leaving it',
  };
}
