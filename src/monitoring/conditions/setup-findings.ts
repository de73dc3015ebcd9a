/** The conditions of a node's credentials, address, certificates and `--bootstrap`. */
import type { ReportedPart, ReportedStatus } from '../../base/node-status.ts';
import { plural } from '../../base/quantity.ts';
import { isWildcard } from '../../ports/network.ts';
import { duration, isNumber, numberOf } from '../status-fields.ts';
import { type Finding, finding } from './kinds.ts';

export function setupFindings(status: ReportedStatus): Finding[] {
  const { security, address, tls } = status;
  return [
    ...securityFindings(security),
    ...addressFindings(address),
    ...tlsFindings(tls),
    ...bootstrapFindings(status),
  ];
}

function bootstrapFindings({ bootstrap, members = [] }: ReportedStatus): Finding[] {
  if (bootstrap !== true || members.length < 2) return [];
  const problem =
    'the cluster has grown, but --bootstrap lets this node start a second one if it loses its disk';
  return [finding('bootstrap-enabled', problem, 'restart it with --join instead')];
}

function securityFindings(security: ReportedPart<'security'> = {}): Finding[] {
  const { peers, clients, exposed, unauthenticatedPeers, anonymousClients } = security;
  const findings: Finding[] = [];
  const danger = 'anyone who reaches this node can read and change all data';
  if (exposed === true && clients === 'open')
    findings.push(
      peers === 'open'
        ? finding(
            'no-authentication',
            `no authentication, so ${danger}, or join the cluster`,
            'set --cluster-secret-file and --password-file, with --auth-optional until all nodes have them',
          )
        : finding('no-authentication', `no password, so ${danger}`, 'set --password-file'),
    );
  if (peers === 'optional' || clients === 'optional') {
    const names = unauthenticatedPeers?.join(', ') ?? '';
    const details = [
      ...(names === '' ? [] : [`linked without the secret: ${names}`]),
      ...(Number(anonymousClients) > 0 ? [`connections without a login: ${anonymousClients}`] : []),
    ];
    const remaining = details.length === 0 ? '' : ` (${details.join('; ')})`;
    const problem = `--auth-optional admits peers and clients without credentials${remaining}`;
    findings.push(finding('security-optional', problem, 'remove it once all have them'));
  }
  return findings;
}

function addressFindings(advertised = ''): Finding[] {
  if (!isWildcard(advertised)) return [];
  const problem = `advertising ${advertised}, at which nodes on other machines cannot reach it`;
  return [finding('wildcard-address', problem, 'restart it with --advertise HOST:PORT before adding nodes')];
}

function tlsFindings({
  mode,
  expiresInMs,
  expiresSoon,
  plaintextConnections,
  problem,
}: ReportedPart<'tls'> = {}): Finding[] {
  const findings: Finding[] = [];
  if (isNumber(expiresInMs) && expiresInMs < 0)
    findings.push({
      ...finding(
        'certificate-expired',
        `the TLS certificate expired ${duration(-expiresInMs)} ago, so new connections fail`,
        'renew it',
      ),
      forMs: -expiresInMs,
    });
  else if (expiresSoon === true)
    findings.push(
      finding('certificate-expiring', `the TLS certificate expires in ${duration(expiresInMs)}`, 'renew it'),
    );
  if (problem)
    findings.push(
      finding('certificate-unusable', `TLS: ${problem}`, 'correct the files, and the node loads them again'),
    );
  if (mode === 'optional') {
    const open = plural(numberOf(plaintextConnections), 'connection');
    findings.push(
      finding(
        'security-optional',
        `--tls-optional admits plaintext (${open} now)`,
        'remove it once all peers and clients use TLS',
      ),
    );
  }
  return findings;
}
