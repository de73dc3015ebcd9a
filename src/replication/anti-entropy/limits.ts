/** Size limits of anti-entropy messages. The initiator stays within them, and the responder rejects larger requests. */

/** Slots per request for groups, leaves or keys. */
export const SLOTS_MAX = 256;
/** Keys per list or record request. */
export const KEYS_MAX = 1000;
/** Key bytes per list. */
export const KEYS_BYTES_MAX = 512 * 1024;
/** Record bytes per message. A single record may exceed this. */
export const RECORDS_BYTES_MAX = 1024 * 1024;
/** Long enough for the responder to read a few megabytes. */
export const RPC_TIMEOUT_MS = 10_000;
/** A page of a listing ends after this long, however little it has. */
export const PAGE_MS = 2000;
/** Record bytes that either side reads or stores in one step of the scheduler. A single record may exceed this. */
export const STEP_BYTES = 256 * 1024;
