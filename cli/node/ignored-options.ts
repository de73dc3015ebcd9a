/**
 * Finds the options that the cluster's configuration overrides. They apply only when a node bootstraps or first joins a
 * cluster; afterwards a kvcli command changes the setting.
 */
import { type ClusterConfig, memberNamed, quorumOf } from '../../src/membership/config/cluster-config.ts';
import { FEATURE_LEVEL_MAX, featureLevelOf } from '../../src/membership/config/feature-level.ts';
import { OPTION_SPECS, type OptionKey } from '../../src/options/table.ts';
import { shellWord } from '../text/shell-word.ts';
import type { OptionSources } from './node-options.ts';
import type { NodeOptions } from './server.ts';

/** One warning for each option that was given and has no effect. Defaults are not compared: nobody asked for them. */
export function ignoredOptions(
  options: NodeOptions,
  sources: OptionSources,
  config: ClusterConfig,
): string[] {
  return reasons(options, config).flatMap(([key, reason]) => {
    const given = asGiven(key, options, sources);
    return given === undefined || reason === undefined ? [] : [`${given} is ignored: ${reason}`];
  });
}

/** Why each option has no effect; undefined if it matches the configuration. A pending change counts as made. */
function reasons(options: NodeOptions, config: ClusterConfig): [OptionKey, string | undefined][] {
  const { name, weight, zone, replicas } = options;
  const member = memberNamed(config, name);
  if (member === undefined) return [];
  const share = member.goal ?? member;
  const n = config.replicasGoal ?? config.replicas;
  const unless = (isSame: boolean, actual: string | number, command: string) =>
    isSame
      ? undefined
      : `the cluster's configuration has ${actual}; to change it, run "kvcli cluster ${command}"`;
  const quorum = (key: 'readQuorum' | 'writeQuorum', flag: string) =>
    unless(
      (options[key] || quorumOf(0, n)) === (config[key] || quorumOf(0, n)),
      config[key] || 'majority',
      `quorum ${flag} ${options[key] || 'majority'}`,
    );
  const level = featureLevelOf(config);
  const hasRisen = options.holdFeatureLevel && level >= FEATURE_LEVEL_MAX;
  return [
    ['weight', unless(weight === share.weight, share.weight, `weight ${name} ${weight}`)],
    ['zone', unless(zone === share.zone, share.zone || 'no zone', `zone ${name} ${shellWord(zone)}`)],
    ['replicas', unless(replicas === n, n, `replicas ${replicas}`)],
    ['readQuorum', quorum('readQuorum', '--read')],
    ['writeQuorum', quorum('writeQuorum', '--write')],
    [
      'holdFeatureLevel',
      hasRisen ? `the cluster is already at level ${level}, and cannot be rolled back below it` : undefined,
    ],
  ];
}

/** The option as the operator wrote it, in the source that takes precedence; undefined if it has its default. */
function asGiven(key: OptionKey, options: NodeOptions, sources: OptionSources): string | undefined {
  const { flag, variable, placeholder } = OPTION_SPECS.find((spec) => spec.key === key)!;
  const { commandLine, environment, file } = sources;
  const value = shellWord(String(options[key]));
  if (commandLine[key] !== undefined) return placeholder === undefined ? flag : `${flag} ${value}`;
  if (environment[variable]) return `${variable}=${value}`;
  if (file === undefined || !(key in (file.content as object))) return undefined;
  return `"${key}": ${JSON.stringify(options[key])} in ${file.path}`;
}
