/** `npm run bench -- compare tls` */
import { DATA, maxWarmup } from '../../harness/shared-options.ts';
import { defineSuite } from '../../harness/suite.ts';
import { trialTls } from '../../servers/trial-tls.ts';
import { runContest } from './contest.ts';
import { clusterContestant } from './contestants.ts';
import { GET_SET_LOADS } from './loads.ts';
import { loadOptions, PROTOCOL } from './options.ts';
import { formatLoad, legendLines, methodLine } from './report.ts';
import { isComplete } from './result.ts';

export const tlsSuite = defineSuite({
  name: 'compare tls',
  summary: 'the same load with and without TLS',
  about: `
Runs the same gets and sets on three nodes that require TLS from clients and peers, and on three
without TLS, in alternating turns. Reports throughput, latency and server CPU time per operation,
without the handshakes. Both clusters run on loopback with temporary data.`,
  options: {
    Load: { ...loadOptions(GET_SET_LOADS), maxWarmupS: maxWarmup(120), protocol: PROTOCOL },
    Servers: { dataParent: DATA },
  },

  async run(settings, host) {
    const start = async (isTls: boolean) => {
      const { shell, ...certificates } = await trialTls(isTls, host.shell);
      const cluster = await host.startCluster({ ...settings, ...certificates }, shell);
      return clusterContestant(cluster, settings, shell);
    };
    host.shell.say('starting 3 nodes with TLS and 3 without');
    const contestants = { plaintext: await start(false), quoral: await start(true) };
    return { loads: await runContest('plaintext', contestants, settings, host.shell) };
  },

  isComplete: ({ loads }) => isComplete(loads),

  report: ({ loads }, settings) => [
    `Quoral: TLS for clients and peers. Plaintext: no TLS. Three nodes each, ${settings.protocol} protocol.`,
    methodLine(settings),
    ...loads.flatMap((load) => ['', ...formatLoad(load, 'plaintext')]),
    '',
    ...legendLines('plaintext'),
  ],
});
