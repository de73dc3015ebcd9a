/**
 * The requests that inspect or change a node or its cluster. The service validates the opaque fields, after it has checked the
 * caller's access, because they also arrive over HTTP.
 */
import { SEVERITIES } from '../../base/cluster-event.ts';
import { ROUND_TRIP_MS_MAX } from '../../base/limits.ts';
import { TOP_VIEWS, type TopReport, WINDOW_MS_MAX } from '../../base/load-report.ts';
import { CHANGE_CLUSTER, EVENTS, LOG_LEVEL, OWNERS, REPAIR, RING, STATUS, TOP } from '../message-type.ts';
import * as s from '../schema.ts';
import { names } from './fields.ts';

export const STATUS_RPC = {
  type: STATUS,
  request: s.fallback(s.map({ overview: s.lenient(s.opaqueMap) }), {}),
  reply: s.opaqueMap,
};

export const EVENTS_RPC = {
  type: EVENTS,
  request: s.map({ since: s.optional(s.count), limit: s.optional(s.integer(1)) }),
  reply: s.map({
    events: s.array(
      s.map({
        at: s.count,
        kind: s.string,
        severity: s.oneOf(...SEVERITIES),
        member: s.optional(s.string),
        text: s.string,
        seenBy: s.array(s.string),
      }),
    ),
    hasMore: s.boolean,
    missing: s.array(s.map({ name: s.string, problem: s.string })),
  }),
};

export const TOP_RPC = {
  type: TOP,
  request: s.map({
    by: s.oneOf(...TOP_VIEWS),
    windowMs: s.optional(s.integer(1, WINDOW_MS_MAX)),
    limit: s.optional(s.integer(1)),
  }),
  // kvcli passes the rows on, with any fields that a later release adds.
  reply: s.map({
    by: s.oneOf(...TOP_VIEWS),
    windowMs: s.optional(s.count),
    requestsPerSecond: s.optional(s.number),
    isSampled: s.optional(s.boolean),
    rows: s.array(s.opaqueMap as s.Schema<object>),
    missing: s.array(s.map({ name: s.string, problem: s.string })),
  }) as s.Schema<TopReport>,
};

const ring = s.fallback(s.map({ limits: s.flag }), {});

/** The reply also has the fields of the cluster configuration. */
export const RING_RPC = {
  type: RING,
  request: ring,
  reply: s.map({
    live: s.validItems(s.string),
    /** The members whose storage has failed. */
    failed: s.lenient(s.validItems(s.string)),
    self: s.string,
    roundTripMs: s.lenient(s.integer(0, ROUND_TRIP_MS_MAX)),
  }),
};

/** What a request with `limits` adds to that reply. */
export const LIMITS_RPC = {
  type: RING,
  request: ring,
  reply: s.map({
    limits: s.lenient(
      s.map({
        anyType: s.flag,
        parts: s.flag,
        fieldTtls: s.flag,
        fieldOrder: s.flag,
        collectionBytesMax: s.lenient(s.integer(1)),
        nowMs: s.lenient(s.count),
      }),
    ),
  }),
};

/** What a node reads of that reply, to find members whose address has changed. */
export const LOCATE_RPC = {
  type: RING,
  request: ring,
  reply: s.map({
    self: s.string,
    run: s.string,
    running: s.fallback(s.validItems(s.map({ name: s.fallback(s.string, ''), address: s.string })), []),
  }),
};

export const OWNERS_RPC = {
  type: OWNERS,
  request: s.fallback(s.empty, {}),
  reply: s.map({
    slot: s.count,
    hash: s.string,
    owners: s.array(s.map({ name: s.string, address: s.string, http: s.lenient(s.string), live: s.boolean })),
  }),
};

const amount = s.fallback(s.count, 0);

export const REPAIR_RPC = {
  type: REPAIR,
  request: s.map({ slot: s.opaque, acceptLoss: s.flag }),
  reply: s.map({
    slots: amount,
    peers: s.validItems(s.string),
    missing: names,
    slotsDiffering: amount,
    slotsFailed: amount,
    recordsGivenUp: s.lenient(s.count),
    keysFetched: amount,
    keysSent: amount,
    bytesMoved: amount,
    tookMs: amount,
    problems: names,
  }),
};

export const LOG_LEVEL_RPC = {
  type: LOG_LEVEL,
  request: s.map({ level: s.opaque }),
  reply: s.map({ level: s.string }),
};

export const CHANGE_CLUSTER_RPC = {
  type: CHANGE_CLUSTER,
  request: s.opaqueMap,
  replies: {
    change: s.map({ epoch: s.integer(1, 0xffffffff) }),
    plan: s.map({ plan: s.where(s.opaqueMap, ({ members }) => Array.isArray(members)) }),
  },
};
