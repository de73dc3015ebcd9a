/** The administrative interfaces as one caller sees them: each action is authorized, and logged if it changes anything. */

import { LOG_LEVELS, type LogFields } from '../ports/log.ts';
import type { Body } from '../wire/body.ts';
import * as permissions from './access/permission.ts';
import type { Administration } from './cluster/admin.ts';

/** @param authorize throws if access is denied. An action that changes something has `fields` for the log. */
export function checkedAdministration(
  administration: Administration,
  authorize: (permission: permissions.Permission, fields?: LogFields) => void,
): Administration {
  const begin = (permission: permissions.Permission, fields?: Body): void =>
    authorize(permission, fields && shortFields(fields));
  return {
    repair: async (slot, acceptLoss) => {
      begin(permissions.REPAIR, { slot, ...(acceptLoss && { acceptLoss }) });
      return administration.repair(slot, acceptLoss);
    },
    changeCluster: async (body) => {
      begin(
        permissions.CHANGE_CLUSTER,
        body.plan === true ? undefined : { change: body.change, member: body.name },
      );
      return administration.changeCluster(body);
    },
    logLevel: async (level) => {
      if (level === undefined) begin(permissions.GET_CONFIG);
      else
        begin(
          permissions.SET_CONFIG,
          LOG_LEVELS.some((known) => known === level) ? { logLevel: level } : undefined,
        );
      return administration.logLevel(level);
    },
    requestStop: () => {
      begin(permissions.SHUTDOWN, {});
      administration.requestStop();
    },
  };
}

/** The numbers and strings among a request's fields, which are not validated yet, in a size fit for a log line. */
function shortFields(fields: Body): LogFields {
  const entries = Object.entries(fields).filter(
    ([, value]) => typeof value === 'string' || typeof value === 'number',
  );
  return Object.fromEntries(entries.map(([name, value]) => [name, String(value).slice(0, 64)]));
}
