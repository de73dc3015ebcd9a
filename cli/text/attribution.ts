/** The texts of a load report that kvcli and the console share. Whatever a client has chosen is escaped. */
import type { Attribution, TopReport } from '../../src/base/load-report.ts';
import { formatCount } from '../../src/base/quantity.ts';
import { escapeBytes } from './byte-encoding.ts';

const SHA_SHOWN = 12;
const encoder = new TextEncoder();

export function plainText(text = ''): string {
  return escapeBytes(encoder.encode(text));
}

export function scriptText({ script = '' }: Attribution): string {
  return /^[0-9a-f]{40}$/.test(script) ? script.slice(0, SHA_SHOWN) : plainText(script);
}

/** Such as `evalsha 0123456789ab`. */
export function requestText(request: Attribution): string {
  return `${plainText(request.command).replace('|', ' ')} ${scriptText(request)}`.trim();
}

/** Such as `worker 10.0.0.7:51234 (user app)`. */
export function clientText({ client, clientName, user = 'default' }: Attribution): string {
  return plainText([clientName, client, user !== 'default' && `(user ${user})`].filter(Boolean).join(' '));
}

export function connectionText(request: Attribution): string {
  return `${clientText(request)} on ${plainText(request.node)}`;
}

export function rateText(rate: number): string {
  return rate >= 10 ? formatCount(rate) : rate.toFixed(rate < 0.1 ? 2 : 1);
}

export function millisecondsText(ms: number): string {
  return `${rateText(ms)} ms`;
}

/** What a report covers. */
export function summaryText(report: TopReport): string {
  if (report.by === 'transaction') return 'Transactions that other requests are waiting for';
  const { requestsPerSecond, windowMs, isSampled } = report;
  return `${rateText(requestsPerSecond)} requests/s over the last ${windowMs / 1000} s${isSampled ? ', sampled' : ''}`;
}

export function emptyText(report: TopReport): string {
  if (report.by === 'transaction') return 'No request is waiting for a transaction';
  return report.isSampled ? `No ${report.by} stands out` : `No ${report.by}s in this window`;
}

export function missingTexts({ missing }: Pick<TopReport, 'missing'>): string[] {
  return missing.map(({ name, problem }) => plainText(`${name} is not included: ${problem}`));
}
