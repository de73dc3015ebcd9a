/** The fields that several client requests and replies share. */
import { EXPIRY_MS_MAX, REPLICAS_MAX, REQUEST_TIMEOUT_MS_MAX } from '../../base/limits.ts';
import { VERSION_TIME_MAX } from '../../version/version.ts';
import * as s from '../schema.ts';

export const INVALID_QUORUM = `r must be from 0 to ${REPLICAS_MAX}`;

/** In ms; 0 for the node's default. */
export const timeout = s.integer(0, REQUEST_TIMEOUT_MS_MAX);
export const budget = s.lenient(timeout);
/** 0 for the cluster's default. */
export const readQuorum = s.described(INVALID_QUORUM, s.optional(s.integer(0, REPLICAS_MAX)));
/** 0 for none. */
export const expiry = s.integer(0, EXPIRY_MS_MAX);
export const u32 = s.integer(0, 0xffffffff);
export const versionTime = s.integer(0, VERSION_TIME_MAX);
/** Time and node. */
export const version = s.tuple(versionTime, u32);
export const names = s.fallback(s.validItems(s.string), []);
