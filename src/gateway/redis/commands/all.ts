/** The table of all Redis commands. */

import { compileCommands } from '../catalog/compile.ts';
import { ACL_COMMANDS } from './acl.ts';
import { BIT_FIELD_COMMANDS } from './bit-fields.ts';
import { BITOP } from './bit-operations.ts';
import { BIT_COMMANDS } from './bits.ts';
import { CLIENT_COMMANDS } from './client.ts';
import { CLUSTER_COMMANDS } from './cluster.ts';
import { COLLECTION_TYPE_COMMANDS } from './collections.ts';
import { CONDITIONAL_DELETES } from './comparisons.ts';
import { CONFIG_COMMANDS } from './config.ts';
import { CONNECTION_COMMANDS } from './connection.ts';
import { COPY_COMMANDS } from './copy.ts';
import { DUMP_COMMANDS } from './dump.ts';
import { EXPIRE_COMMANDS } from './expire.ts';
import { FUNCTION_COMMANDS } from './functions.ts';
import { GEO_RADIUS_COMMANDS } from './geo-radius.ts';
import { HYPERLOGLOG_COMMANDS } from './hyperloglog.ts';
import { INTROSPECTION_COMMAND } from './introspection.ts';
import { KEY_COMMANDS } from './keys.ts';
import { LCS } from './lcs.ts';
import { PUBSUB_COMMANDS } from './pubsub.ts';
import { QUORAL_COMMANDS } from './quoral.ts';
import { READ_MODIFY_WRITE_COMMANDS } from './read-modify-write.ts';
import { SCAN_COMMANDS } from './scan.ts';
import { SCRIPT_COMMANDS } from './scripts.ts';
import { SENTINEL_COMMANDS } from './sentinel.ts';
import { SERVER_COMMANDS } from './server.ts';
import { SET_COMMANDS } from './set.ts';
import { SORT_COMMANDS } from './sort.ts';
import { STRING_COMMANDS } from './strings.ts';
import { TRANSACTION_COMMANDS } from './transactions.ts';
import { WAIT } from './wait.ts';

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
  ...DUMP_COMMANDS,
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
