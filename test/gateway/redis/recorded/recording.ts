/**
 * A recording holds what a current Redis or Valkey replied to commands that CI's Redis 7.0 lacks. Each line has a command, its reply and its
 * keyspace events, separated by tabs. `SLEEP ms` lets time pass, and the first line names the server.
 */
import { readFileSync } from 'node:fs';
import { type Reply, show } from '../../../clients/resp-reply.ts';

export interface Server {
  ask(words: string[]): Promise<Reply>;
  sleep(ms: number): Promise<void>;
  /** The messages that a subscriber to {@link EVENTS} has received since the last call. */
  takeEvents(): Promise<Reply[]>;
}

export const EVENTS = '__keyspace@0__:*';

export function linesOf(path: string): string[] {
  return readFileSync(path, 'utf8').trimEnd().split(/\r?\n/).slice(1);
}

/** Runs the commands of the lines, and returns the lines with this server's replies and events. */
export async function play(server: Server, lines: readonly string[]): Promise<string[]> {
  await server.ask(['CONFIG', 'SET', 'notify-keyspace-events', 'KA']);
  const played: string[] = [];
  for (const line of lines) {
    const command = line.split('\t')[0]!;
    if (command === '' || command.startsWith('#')) played.push(line);
    else played.push([command, await replyTo(server, command), await eventsOf(server)].join('\t').trimEnd());
  }
  return played;
}

async function replyTo(server: Server, command: string): Promise<string> {
  const words = [...command.matchAll(/"([^"]*)"|\S+/g)].map(([word, quoted]) => quoted ?? word);
  if (words[0] === 'SLEEP') return server.sleep(Number(words[1])).then(() => '');
  const reply = await server.ask(words);
  // HELLO's reply names the server and the connection.
  return words[0] === 'HELLO' ? reply.kind : show(reply);
}

async function eventsOf(server: Server): Promise<string> {
  const messages = (await server.takeEvents()).map((message) => JSON.parse(show(message)) as string[]);
  return messages.map(([, , channel, event]) => `${event} ${channel!.slice(EVENTS.length - 1)}`).join(', ');
}
