/** The table of all Redis commands. */

import { compileCommands } from '../catalog/compile.js';
import { ACL_COMMANDS } from './acl.js';
import { BIT_FIELD_COMMANDS } from './bit-fields.js';
import { BITOP } from './bit-operations.js';
import { BIT_COMMANDS } from './bits.js';
import { CLIENT_COMMANDS } from './client.js';
import { CLUSTER_COMMANDS } from './cluster.js';
import { COLLECTION_TYPE_COMMANDS } from './collections.js';
import { CONDITIONAL_DELETES } from './comparisons.js';
import { CONFIG_COMMANDS } from './config.js';
import { CONNECTION_COMMANDS } from './connection.js';
import { COPY_COMMANDS } from './copy.js';
import { EXPIRE_COMMANDS } from './expire.js';
import { FUNCTION_COMMANDS } from './functions.js';
import { GEO_RADIUS_COMMANDS } from './geo-radius.js';
import { HYPERLOGLOG_COMMANDS } from './hyperloglog.js';
import { INTROSPECTION_COMMAND } from './introspection.js';
import { KEY_COMMANDS } from './keys.js';
import { LCS } from './lcs.js';
import { PUBSUB_COMMANDS } from './pubsub.js';
import { QUORAL_COMMANDS } from './quoral.js';
import { READ_MODIFY_WRITE_COMMANDS } from './read-modify-write.js';
import { SCAN_COMMANDS } from './scan.js';
import { SCRIPT_COMMANDS } from './scripts.js';
import { SENTINEL_COMMANDS } from './sentinel.js';
import { SERVER_COMMANDS } from './server.js';
import { SET_COMMANDS } from './set.js';
import { SORT_COMMANDS } from './sort.js';
import { STRING_COMMANDS } from './strings.js';
import { TRANSACTION_COMMANDS } from './transactions.js';
import { WAIT } from './wait.js';

export const COMMANDS = compileCommands([
  ...SET_COMMANDS,
  ...STRING_COMMANDS,
  ...READ_MODIFY_WRITE_COMMANDS,
  ...CONDITIONAL_DELETES,
  ...BIT_COMMANDS,
  BITOP,
  ...BIT_FIELD_COMMANDS,
  LCS,
  ...HYPERLOGLOG_COMMANDS,
  ...COLLECTION_TYPE_COMMANDS,
  ...GEO_RADIUS_COMMANDS,
  ...KEY_COMMANDS,
  ...COPY_COMMANDS,
  ...SORT_COMMANDS,
  ...EXPIRE_COMMANDS,
  ...SCAN_COMMANDS,
  WAIT,
  ...PUBSUB_COMMANDS,
  ...TRANSACTION_COMMANDS,
  ...SCRIPT_COMMANDS,
  ...FUNCTION_COMMANDS,
  ...CONNECTION_COMMANDS,
  ...CLIENT_COMMANDS,
  ...SERVER_COMMANDS,
  ...CONFIG_COMMANDS,
  ...ACL_COMMANDS,
  ...CLUSTER_COMMANDS,
  ...SENTINEL_COMMANDS,
  ...QUORAL_COMMANDS,
  INTROSPECTION_COMMAND,
]);
