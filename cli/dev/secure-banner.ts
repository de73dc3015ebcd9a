/** The parts of the banner that show how to connect to `kvd dev --secure`. They name files, and never show a secret. */
import { redisCliOptions } from '../hosts.ts';
import { shellWord } from '../text/shell-word.ts';
import type { SecureFiles } from './secure-files.ts';

/** Defines `kvcli` with the credentials. `program` is the command that runs kvcli. */
export function secureAlias(program: string, { ca, password }: SecureFiles): string {
  return `alias kvcli=${shellWord(`${program} --tls-ca ${shellWord(ca)} --password-file ${shellWord(password)}`)}`;
}

/** Commands that read `key` with other clients. */
export function secureCommands(
  files: SecureFiles,
  { address, httpAddress, key }: { address: string; httpAddress: string | undefined; key: string },
): string[] {
  const ca = `--cacert ${shellWord(files.ca)}`;
  const password = `$(head -n 1 ${shellWord(files.password)})`;
  const curl = `curl ${ca} -u "default:${password}" https://${httpAddress}/v1/kv/${key}`;
  const redisCli = `REDISCLI_AUTH="${password}" redis-cli --tls ${ca} ${redisCliOptions(address)} get ${key}`;
  return httpAddress === undefined ? [redisCli] : [curl, redisCli];
}

/** A program that reads `key` with the client library. */
export function secureProgram({ ca, password }: SecureFiles, address: string, key: string): string[] {
  return [
    'import { readFileSync } from "node:fs";',
    'import { connect } from "quoral";',
    `const kv = await connect("quorals://${address}", {`,
    `  password: readFileSync(${JSON.stringify(password)}, "utf8").split("\\n")[0],`,
    `  tls: { ca: readFileSync(${JSON.stringify(ca)}) },`,
    '});',
    `console.log(await kv.get("${key}"));`,
    'await kv.close();',
  ];
}
