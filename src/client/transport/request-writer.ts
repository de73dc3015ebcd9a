/** Writes a request's frame into a connection's outbox. */
import { type Body, writeBody } from '../../wire/body.ts';
import { writeDelete, writeGet, writeSet } from '../../wire/client-messages.ts';
import { BLOCK, CHANGE, COMMAND, DELETE, EVAL, GET, SET, TRANSACT } from '../../wire/message-type.ts';
import type { Outbox } from '../../wire/outbox.ts';
import type { Request } from './request.ts';

/**
 * The share of its time that a transaction's node gets. A commit is never resent, so the node's own timeout error, which may
 * be definite, should arrive before the client gives up.
 */
const TRANSACT_BUDGET_SHARE = 0.9;

/** Reused for every SET to avoid an allocation. */
const setFields = { w: 0, budgetMs: 0, expiry: 0, absolute: false, timeMax: 0 };

/**
 * Writes `request` under its current id.
 * @param leftMs the time until its deadline, which the node uses as its own timeout.
 * @param idFields identify this attempt of an atomic operation or a script.
 * @param flags `FLAG_PATIENT`, or 0.
 */
export function writeRequest(
  outbox: Outbox,
  request: Request,
  leftMs: number,
  idFields?: Body,
  flags = 0,
): void {
  // 0 would mean the node's default.
  const budgetMs = Math.max(1, Math.floor(leftMs));
  switch (request.isAtomic() ? CHANGE : request.type) {
    case GET:
      writeGet(
        outbox,
        request.id,
        request.key,
        request.quorum,
        budgetMs,
        request.noValue,
        request.anyType,
        flags,
      );
      break;
    case SET:
      setFields.w = request.quorum;
      setFields.budgetMs = budgetMs;
      setFields.expiry = request.expiry;
      setFields.absolute = request.expiryAbsolute;
      setFields.timeMax = request.trace?.timeMax ?? 0;
      writeSet(outbox, request.id, request.key, request.value, setFields, flags);
      break;
    case DELETE:
      writeDelete(outbox, request.id, request.key, request.quorum, budgetMs, flags);
      break;
    case CHANGE:
      writeBody(
        outbox,
        CHANGE,
        request.id,
        {
          budget: request.isLongWrite ? Math.ceil(budgetMs * TRANSACT_BUDGET_SHARE) : budgetMs,
          ...(request.atomic?.read ?? request.body),
          ...idFields,
        },
        request.key,
        flags,
      );
      break;
    case COMMAND:
    case EVAL:
    case TRANSACT: {
      // The request's key only routes it.
      const budget = Math.ceil(budgetMs * TRANSACT_BUDGET_SHARE);
      writeBody(outbox, request.type, request.id, { budget, ...request.body, ...idFields }, undefined, flags);
      break;
    }
    case BLOCK:
      writeBody(outbox, BLOCK, request.id, request.body);
      break;
    default:
      writeBody(
        outbox,
        request.type,
        request.id,
        request.body,
        request.key.length > 0 ? request.key : undefined,
        flags,
      );
  }
}
