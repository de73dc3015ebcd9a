/** Defines the `deploy` command. */
import { argument, type Command, integerParser, Option, packageVersion } from '../command-line.ts';
import { printFile } from '../commands/deploy.ts';
import { prometheusRules } from '../deploy/alerts.ts';
import { composeFile } from '../deploy/compose.ts';
import { grafanaDashboard } from '../deploy/dashboard.ts';
import { dockerfile } from '../deploy/dockerfile.ts';
import { kubernetesManifests } from '../deploy/kubernetes.ts';
import { FOUNDERS, NODES_MAX } from '../deploy/node-setup.ts';
import {
  parseHosts,
  parseImage,
  parseJob,
  parseNamespace,
  parseProgram,
  parseResourceName,
  parseSecretName,
  parseStorageClass,
  sizeParser,
} from '../deploy/option-values.ts';
import { systemdUnit } from '../deploy/systemd.ts';
import type { ActionMaker } from './action.ts';

const MIB = 2 ** 20;
const GIB = 2 ** 30;

const HELP = `
The files require a cluster secret and a password, and contain neither. The comment at the top of each file says
how to create them and how to start the cluster.

Example:
  kvcli deploy kubernetes --namespace shop --image registry.example/quoral:1 > quoral.yaml`;

export function addDeployCommand(program: Command, action: ActionMaker): void {
  const deploy = program
    .command('deploy')
    .description('print a file that deploys or monitors a cluster')
    .addHelpText('after', HELP)
    // The parser gives `--tls` to the global option of that name.
    .hook('preAction', (_, command) => void command.setOptionValue('tls', program.opts().tls));
  const defaultImage = `quoral:${packageVersion()}`;
  const image = () => option('--image <name>', 'name of the image', parseImage).default(defaultImage);
  const nodes = () =>
    new Option('--nodes <n>', 'number of nodes')
      .argParser(integerParser(FOUNDERS, NODES_MAX))
      .default(FOUNDERS);
  const memory = () => option('--memory <size>', 'memory limit of each node', sizeParser(256 * MIB));
  const tls = () => new Option('--tls', 'make the cluster require TLS');
  const job = () =>
    option('--job <name>', 'the Prometheus job that scrapes the nodes', parseJob).default('quoral');

  deploy
    .command('docker')
    .description('a Dockerfile that builds the image from a clone')
    .addOption(image())
    .addOption(
      option('--base <name>', 'an official Node.js image to build on', parseImage).default('node:26-slim'),
    )
    .action(action('reads', printFile('Dockerfile', dockerfile)));
  deploy
    .command('compose')
    .description('a Compose file for a cluster on one machine')
    .addOption(nodes())
    .addOption(image())
    .addOption(memory())
    .addOption(tls())
    .action(action('reads', printFile('compose.yaml', composeFile)));
  deploy
    .command('systemd')
    .description('a template unit for a cluster on your own hosts')
    .addOption(
      option('--hosts <a,b,c>', 'names or IP addresses of the hosts', parseHosts).makeOptionMandatory(),
    )
    .option(
      '--nodes-per-host <n>',
      'nodes on each host, at most one per core',
      integerParser(1, NODES_MAX),
      1,
    )
    .addOption(
      option('--kvd <path>', 'path of kvd, unless it is in /usr/local/bin or /usr/bin', parseProgram),
    )
    .addOption(memory())
    .addOption(tls())
    .action(action('reads', printFile('quoral@.service', systemdUnit)));
  deploy
    .command('kubernetes')
    .description('a StatefulSet with its services and disruption budget')
    .addOption(option('--name <name>', 'name of the StatefulSet', parseResourceName).default('quoral'))
    .addOption(option('--namespace <name>', 'an existing namespace', parseNamespace).default('default'))
    .addOption(nodes())
    .addOption(image())
    .addOption(
      option('--pull-secret <name>', "secret with the login to the image's registry", parseSecretName),
    )
    .addOption(memory().default(GIB, '1GiB'))
    .addOption(
      option('--disk <size>', 'volume size of each node', sizeParser(GIB)).default(10 * GIB, '10GiB'),
    )
    .addOption(
      option('--storage-class <name>', "class of the volumes (default: the cluster's)", parseStorageClass),
    )
    .option('--share-hosts', 'allow several pods, and so all replicas of a key, on one host; for a trial')
    .addOption(tls())
    .action(action('reads', printFile('quoral.yaml', kubernetesManifests)));
  deploy
    .command('prometheus')
    .description('alerting rules')
    .addOption(job())
    .action(action('reads', printFile('quoral-rules.yml', prometheusRules)));
  deploy
    .command('grafana')
    .description('a dashboard to import')
    .addOption(job())
    .action(action('reads', printFile('quoral-dashboard.json', grafanaDashboard)));
}

function option(flags: string, description: string, parse: (text: string) => unknown): Option {
  return new Option(flags, description).argParser(argument(parse));
}
