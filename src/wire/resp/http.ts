/**
 * Detects HTTP on a Redis protocol connection, to prevent cross-protocol attacks. A web page can make a browser send a
 * request to any port, and commands in its body would run as inline requests. The connection is therefore closed at the
 * first line that looks like HTTP. Multibulk requests need no check, because an HTTP client cannot send one before its
 * request line.
 */
import type { RequestArguments } from './request-arguments.ts';

const HTTP_VERSION = /^HTTP\/\d/i;
const METHOD_ALONE = /^POST$/i;
const CONNECT = /^CONNECT$/i;
/** A header name and a colon (RFC 9110 §5.1). No command name contains a colon. */
const HEADER = /^[-!#$%&'*+.^_`|~0-9a-z]+:/i;
const TARGET = /^(?:[/*]|[a-z][-+.0-9a-z]*:\/\/)/i;
/** Bounds the work. A longer first token is neither a command nor a relevant header. */
const TOKEN_BYTES_MAX = 256;

/**
 * Whether an inline request is an HTTP request line or header: `POST …`, `Host: …`, `GET / HTTP/1.1`. The last form
 * matches any method, because a browser script can choose the method name.
 */
export function looksLikeHttp(args: RequestArguments): boolean {
  if (!args.isInline || args.length(0) > TOKEN_BYTES_MAX) return false;
  const name = args.text(0);
  if (METHOD_ALONE.test(name) || HEADER.test(name)) return true;
  const last = args.count - 1;
  if (last < 2 || args.length(last) > TOKEN_BYTES_MAX || !HTTP_VERSION.test(args.text(last))) return false;
  return CONNECT.test(name) || TARGET.test(args.text(1));
}
