/** Defines the `deploy` command. */
import { argument, type Command, integerParser, Option, packageVersion } from '../command-line.ts';
import { printFile } from '../commands/deploy.ts';
import { prometheusRules } from '../deploy/alerts.ts';
import { backupManifest } from '../deploy/backup-kubernetes.ts';
import { backupUnit } from '../deploy/backup-systemd.ts';
import { composeFile } from '../deploy/compose.ts';
import { grafanaDashboard } from '../deploy/dashboard.ts';
import { dockerfile } from '../deploy/dockerfile.ts';
import { kubernetesManifests } from '../deploy/kubernetes.ts';
import { FOUNDERS, NODES_MAX } from '../deploy/node-setup.ts';
import {
  parseHosts,
  parseImage,
  parseJob,
  parseKeep,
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
    .description('print a file that deploys, backs up or monitors a cluster')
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
  const hosts = (description: string) =>
    option('--hosts <a,b,c>', description, parseHosts).makeOptionMandatory();
  const name = () =>
    option('--name <name>', "name of the nodes' StatefulSet", parseResourceName).default('quoral');
  const namespace = () =>
    option('--namespace <name>', 'an existing namespace', parseNamespace).default('default');
  const pullSecret = () =>
    option('--pull-secret <name>', "secret with the login to the image's registry", parseSecretName);
  const storageClass = () =>
    option('--storage-class <name>', "class of the volumes (default: the cluster's)", parseStorageClass);
  const keep = () => option('--keep <time>', 'how far back a restore can go', parseKeep).default('14d');
  const usesTls = () => new Option('--tls', 'the cluster requires TLS');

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
    .addOption(hosts('names or IP addresses of the hosts'))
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
    .addOption(name())
    .addOption(namespace())
    .addOption(nodes())
    .addOption(image())
    .addOption(pullSecret())
    .addOption(memory().default(GIB, '1GiB'))
    .addOption(
      option('--disk <size>', 'volume size of each node', sizeParser(GIB)).default(10 * GIB, '10GiB'),
    )
    .addOption(storageClass())
    .option('--share-hosts', 'allow several pods, and so all replicas of a key, on one host; for a trial')
    .addOption(tls())
    .action(action('reads', printFile('quoral.yaml', kubernetesManifests)));
  deploy
    .command('backup-systemd')
    .description('a unit that backs up a cluster continuously')
    .addOption(hosts("names or IP addresses of the nodes' hosts"))
    .addOption(keep())
    .addOption(
      option('--kvcli <path>', 'path of kvcli, unless it is in /usr/local/bin or /usr/bin', parseProgram),
    )
    .addOption(usesTls())
    .action(action('reads', printFile('quoral-backup.service', backupUnit)));
  deploy
    .command('backup-kubernetes')
    .description('a StatefulSet that backs up a cluster continuously')
    .addOption(name())
    .addOption(namespace())
    .addOption(image())
    .addOption(pullSecret())
    .addOption(keep())
    .addOption(
      option('--disk <size>', 'volume size for the backups', sizeParser(GIB)).default(50 * GIB, '50GiB'),
    )
    .addOption(storageClass())
    .addOption(usesTls())
    .action(action('reads', printFile('quoral-backup.yaml', backupManifest)));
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
