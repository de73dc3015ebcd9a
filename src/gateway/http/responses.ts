/** Builders for JSON and plain-text responses. */
import type { HttpResponse } from '../../ports/http.ts';

export const NO_BODY = new Uint8Array(0);
export const JSON_HEADERS = { 'Content-Type': 'application/json', 'Cache-Control': 'no-store' };
const encoder = new TextEncoder();

/** The trailing newline keeps the output readable in a terminal. */
export function jsonBody(value: unknown): Uint8Array {
  return encoder.encode(`${JSON.stringify(value)}\n`);
}

export function jsonResponse(value: unknown): HttpResponse {
  return { status: 200, headers: JSON_HEADERS, body: jsonBody(value) };
}

export function textResponse(status: number, text: string): HttpResponse {
  return {
    status,
    headers: { 'Content-Type': 'text/plain; charset=utf-8', 'Cache-Control': 'no-store' },
    body: encoder.encode(text),
  };
}
