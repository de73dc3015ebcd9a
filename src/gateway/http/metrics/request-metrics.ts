/** Request metrics. The gateways count the `client_` series, and the coordinator the others. */

import { REQUEST_COUNTERS } from '../../../base/counters.ts';
import type { ErrorCode } from '../../../base/errors.ts';
import { FROM_NODE, ORIGINS, REQUEST_KINDS } from '../../../base/origin.ts';
import { counterMetrics, type Metric, samplesOf } from './metric.ts';

/** `atomic` covers every read-modify-write operation, such as INCR. */
const OPERATIONS = ['get', 'set', 'delete', 'atomic'] as const;
const OUTCOMES = ['ok', 'absent', 'error'] as const;
/** The errors of a coordinator. They are exported from zero, because `rate()` misses the increase that creates a series. */
const ERROR_CODES: readonly ErrorCode[] = [
  'BAD_REQUEST',
  'TOO_LARGE',
  'UNKNOWN_TYPE',
  'QUORUM_UNAVAILABLE',
  'QUORUM_TIMEOUT',
  'QUORUM_CONTESTED',
  'BUSY',
  'LOADING',
  'CLOCK_NOT_READY',
  'NO_SPACE',
  'STORAGE_FAILED',
  'SYNCING',
  'EPOCH_MISMATCH',
  'NOT_A_MEMBER',
  'REMOVED',
  'PROTOCOL',
  'INTERNAL',
];

export const REQUEST_METRICS: readonly Metric[] = [
  {
    name: 'client_requests_total',
    type: 'counter',
    labels: ['op', 'protocol', 'outcome'],
    help: 'Requests as clients have sent them. Op "get" is any read, "atomic" any write but a set or delete, and "other" uses no data.',
    read: ({ monitor }) =>
      REQUEST_KINDS.flatMap((op) =>
        ORIGINS.slice(0, FROM_NODE).flatMap((protocol, origin) =>
          samplesOf(
            ['ok', 'error'] as const,
            (outcome) => ({ op, protocol, outcome }),
            (outcome) => monitor.clientRequests[op][outcome][origin],
          ),
        ),
      ),
  },
  {
    name: 'client_request_duration_seconds',
    type: 'histogram',
    labels: ['op'],
    isCoarse: true,
    help: 'Time from the start of a client request to its reply, without the wait of a blocking command.',
    read: ({ monitor }) =>
      samplesOf(
        REQUEST_KINDS,
        (op) => ({ op }),
        (op) => monitor.clientRequests[op].durations,
      ),
  },
  {
    name: 'requests_total',
    type: 'counter',
    labels: ['op', 'protocol', 'outcome'],
    help: 'Operations that this node has coordinated, by outcome; a multi-key command counts once per key, and a transaction or pipelined batch once. Protocol "frame" is the native protocol, and "node" covers forwarded and internal requests.',
    read: ({ monitor }) =>
      OPERATIONS.flatMap((op) =>
        ORIGINS.flatMap((protocol, origin) =>
          samplesOf(
            OUTCOMES.filter((outcome) => op === 'get' || outcome !== 'absent'),
            (outcome) => ({ op, protocol, outcome }),
            (outcome) => monitor.requests.operations[op][outcome][origin],
          ),
        ),
      ),
  },
  {
    name: 'errors_total',
    type: 'counter',
    labels: ['code', 'definite'],
    help: 'Failed requests by error code. If definite is "false", the write may have taken effect.',
    read: ({
      monitor: {
        requests: { errors },
      },
    }) =>
      [...new Set([...ERROR_CODES, ...errors.keys()])].flatMap((code) =>
        samplesOf(
          ['true', 'false'] as const,
          (definite) => ({ code, definite }),
          (definite) => errors.get(code)?.[definite === 'true' ? 'definite' : 'indefinite'] ?? 0,
        ),
      ),
  },
  {
    name: 'request_duration_seconds',
    type: 'histogram',
    labels: ['op'],
    help: 'Time from the arrival of a request at this node to its response.',
    read: ({ monitor }) =>
      samplesOf(
        OPERATIONS,
        (op) => ({ op }),
        (op) => monitor.requests.operations[op].durations,
      ),
  },
  {
    name: 'quorum_wait_seconds',
    type: 'histogram',
    labels: ['op'],
    isCoarse: true,
    help: 'Time from the first message to the replicas to the reply that completed the quorum.',
    read: ({ monitor }) =>
      samplesOf(
        OPERATIONS,
        (op) => ({ op }),
        (op) => monitor.requests.operations[op].quorumWaits,
      ),
  },
  {
    name: 'replica_reply_seconds',
    type: 'histogram',
    labels: ['peer'],
    isCoarse: true,
    help: 'Response time of the peer for replica reads and writes, sampled one request at a time.',
    read: ({ monitor }) =>
      samplesOf(
        monitor.peers(),
        ({ name }) => ({ peer: name }),
        ({ replyTimes }) => replyTimes.times,
      ),
  },
  {
    name: 'busy_total',
    type: 'counter',
    help: 'Requests rejected with BUSY because this node was overloaded or shutting down.',
    read: ({ monitor }) => monitor.requests.errors.get('BUSY')?.definite ?? 0,
  },
  {
    name: 'http_requests_total',
    type: 'counter',
    labels: ['status'],
    help: 'HTTP requests by response status, including scrapes.',
    read: ({ responses }) =>
      samplesOf(
        [...responses],
        ([status]) => ({ status: String(status) }),
        ([, count]) => count,
      ),
  },
  ...counterMetrics(REQUEST_COUNTERS, ({ status }) => status.requests),
  {
    name: 'requests_in_flight',
    type: 'gauge',
    help: 'Requests in flight.',
    read: ({ gauges }) => gauges.requestsInFlight,
  },
  {
    name: 'requests_in_flight_bytes',
    type: 'gauge',
    help: 'Bytes of records held by requests in flight.',
    read: ({ gauges }) => gauges.requestBytes,
  },
  {
    name: 'clients_waiting',
    type: 'gauge',
    help: 'Connections and HTTP requests that wait because this node has no room for more requests.',
    read: ({ gauges }) => gauges.clientsWaiting,
  },
  {
    name: 'commits_queued',
    type: 'gauge',
    help: 'Records waiting to be written to the log.',
    read: ({ gauges }) => gauges.commitsQueued,
  },
  {
    name: 'outbox_bytes',
    type: 'gauge',
    help: 'Bytes waiting to be sent to clients and peers.',
    read: ({ gauges }) => gauges.outboxBytes,
  },
];
