/** The settings of a client: the options of `connect`, validated and with defaults applied. */
import { DATABASE_COUNT } from '../../base/databases.ts';
import { REQUEST_TIMEOUT_MS_DEFAULT, VALUE_BYTES_MAX } from '../../base/limits.ts';
import { checkNames } from '../options/option-names.ts';
import { type ConnectOptions, flagOf, integerOr, timeoutOr, zoneOf } from '../options/options.ts';
import { type Login, loginOf } from './login.ts';
import { REQUESTS_MAX } from './request-table.ts';

/** {@link ConnectOptions} with every default filled in. */
export interface Settings {
  readonly db: number;
  readonly timeoutMs: number;
  /** Otherwise the timeout grows with the distance between the nodes. */
  readonly isTimeoutGiven: boolean;
  readonly connectTimeoutMs: number;
  readonly inFlightMax: number;
  readonly inFlightBytesMax: number;
  readonly retries: number;
  readonly connectionsPerNode: number;
  readonly zone: string | undefined;
  readonly login: Login | undefined;
  readonly traceKeys: boolean;
}

export const CONNECT_TIMEOUT_MS_DEFAULT = 3000;
const IN_FLIGHT_MAX_DEFAULT = 1024;
const IN_FLIGHT_BYTES_MAX_DEFAULT = 64 * 1024 * 1024;
const RETRIES_DEFAULT = 2;

/** @throws KvError `BAD_REQUEST` naming the option that is out of range. */
export function resolveSettings(options: ConnectOptions): Settings {
  checkNames(options, 'connect');
  return {
    db: integerOr(options.db, 0, 0, DATABASE_COUNT - 1, 'db'),
    timeoutMs: timeoutOr(options.timeoutMs, REQUEST_TIMEOUT_MS_DEFAULT, 'timeoutMs'),
    isTimeoutGiven: options.timeoutMs !== undefined,
    connectTimeoutMs: timeoutOr(options.connectTimeoutMs, CONNECT_TIMEOUT_MS_DEFAULT, 'connectTimeoutMs'),
    inFlightMax: integerOr(options.inFlightMax, IN_FLIGHT_MAX_DEFAULT, 1, REQUESTS_MAX, 'inFlightMax'),
    inFlightBytesMax: integerOr(
      options.inFlightBytesMax,
      IN_FLIGHT_BYTES_MAX_DEFAULT,
      1,
      VALUE_BYTES_MAX * 1024,
      'inFlightBytesMax',
    ),
    retries: integerOr(options.retries, RETRIES_DEFAULT, 0, 10, 'retries'),
    connectionsPerNode: integerOr(options.connectionsPerNode, 1, 1, 16, 'connectionsPerNode'),
    zone: zoneOf(options.zone),
    login: loginOf(options),
    traceKeys: flagOf(options.traceKeys, 'traceKeys') === true,
  };
}
