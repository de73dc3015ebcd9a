/** Requests for keys, of all protocols together: they meet at the coordinator. */

import { ORIGINS } from '../../../base/origin.js';
import { numberAt } from '../status-fields.js';
import { type Metric, samplesOf } from './metric.js';

/** `atomic` is everything that changes a value by what it is, as INCR does. */
const OPERATIONS = ['get', 'set', 'delete', 'atomic'] as const;
const OUTCOMES = ['ok', 'absent', 'error'] as const;

export const REQUEST_METRICS: readonly Metric[] = [
  {
    name: 'requests_total',
    type: 'counter',
    labels: ['op', 'protocol', 'outcome'],
    help: 'Requests for a key by how they ended; commands on several keys are several. Those of "node" are for clients of other nodes, or for itself.',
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
    help: 'Requests that ended with an error; where it is not definite, the write may have happened.',
    read: ({ monitor }) =>
      [...monitor.requests.errors].flatMap(([code, counts]) =>
        samplesOf(
          ['true', 'false'] as const,
          (definite) => ({ code, definite }),
          (definite) => (definite === 'true' ? counts.definite : counts.indefinite),
        ),
      ),
  },
  {
    name: 'request_duration_seconds',
    type: 'histogram',
    labels: ['op'],
    help: 'From the arrival of a request at this node to its answer.',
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
    help: 'Of that, from the first question to the replicas to the reply that decided.',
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
    help: 'How long another node takes to answer a question for a key, or to accept a write. One request at a time is timed.',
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
    help: 'Requests that were refused at once, because this node had more to do than it can do in time, or was stopping.',
    read: ({ monitor }) => monitor.requests.errors.get('BUSY')?.definite ?? 0,
  },
  {
    name: 'http_requests_total',
    type: 'counter',
    labels: ['status'],
    help: 'Requests over HTTP by the status of their answer, those for metrics among them.',
    read: ({ answers }) =>
      samplesOf(
        [...answers],
        ([status]) => ({ status: String(status) }),
        ([, count]) => count,
      ),
  },
  {
    name: 'reads_settled_total',
    type: 'counter',
    help: 'Reads that had to bring a replica in step before they could answer, which takes them a second round trip.',
    read: ({ status }) => numberAt(status, 'requests', 'readsSettled'),
  },
  {
    name: 'read_repairs_total',
    type: 'counter',
    help: 'Records that reads have written back to replicas that were behind.',
    read: ({ status }) => numberAt(status, 'requests', 'readRepairs'),
  },
  {
    name: 'hedges_total',
    type: 'counter',
    help: 'Reads that asked a further replica because one was slow.',
    read: ({ status }) => numberAt(status, 'requests', 'hedges'),
  },
  {
    name: 'resends_total',
    type: 'counter',
    help: 'Writes that were sent again under a new version, because of concurrent ones.',
    read: ({ status }) => numberAt(status, 'requests', 'resends'),
  },
  {
    name: 'careful_writes_total',
    type: 'counter',
    help: 'Writes that asked for versions first, because a replica was down.',
    read: ({ status }) => numberAt(status, 'requests', 'carefulWrites'),
  },
  {
    name: 'damaged_records_total',
    type: 'counter',
    help: 'Records that came damaged from another node, and were refused.',
    read: ({ status }) => numberAt(status, 'requests', 'damagedRecords'),
  },
  {
    name: 'requests_in_flight',
    type: 'gauge',
    help: 'Requests under way.',
    read: ({ gauges }) => gauges.requestsInFlight,
  },
  {
    name: 'requests_in_flight_bytes',
    type: 'gauge',
    help: 'Bytes of records that they hold.',
    read: ({ gauges }) => gauges.requestBytes,
  },
  {
    name: 'commits_queued',
    type: 'gauge',
    help: 'Records that wait for the log.',
    read: ({ gauges }) => gauges.commitsQueued,
  },
  {
    name: 'outbox_bytes',
    type: 'gauge',
    help: 'Bytes that wait to leave to clients and peers.',
    read: ({ gauges }) => gauges.outboxBytes,
  },
];
