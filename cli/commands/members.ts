/** `members [--watch]`: prints the members as one node sees them, once or until Ctrl-C. */

import { type ReportedStatus, readStatus } from '../../src/base/node-status.ts';
import { describeMember } from '../../src/monitoring/member-words.ts';
import { text } from '../../src/monitoring/status-fields.ts';
import { memberConditions, renderMembers } from '../output/members-view.ts';
import { type Output, writeJson, writeLine } from '../output/output.ts';
import { Repaint } from '../output/repaint.ts';
import { styleOf } from '../output/table.ts';
import { DONE, type ExitCode, pause, type Session } from '../session.ts';
import {
  isRefused,
  isUnreachable,
  MEMBER_TIMEOUT_SHARE,
  membersOf,
  shortProblem,
  statusOfFirstHost,
} from './nodes.ts';

export async function members(session: Session, watchMs: number | undefined): Promise<ExitCode> {
  const { output, settings } = session;
  if (watchMs !== undefined) return new MembersWatch(session, watchMs).run();
  const status = await statusOfFirstHost(session);
  if (settings.json) for (const member of status.members ?? []) await writeJson(output, member);
  else await output.write(renderMembers(status, styleOf(output)));
  return DONE;
}

/** The fields of a member that are compared between polls. */
interface MemberState {
  readonly state: string;
  readonly incarnation: string;
}

class MembersWatch {
  readonly #session: Session;
  readonly #everyMs: number;
  readonly #repaint: Repaint | undefined;
  /** The addresses to try, starting with the last one that responded. */
  #addresses: string[];
  #currentAddress = '';
  #previous = new Map<string, MemberState>();
  #isDisconnected = false;

  constructor(session: Session, everyMs: number) {
    this.#session = session;
    this.#everyMs = everyMs;
    this.#addresses = [...session.hosts];
    const { output, settings } = session;
    this.#repaint = output.isTerminal && !settings.json ? new Repaint(output) : undefined;
  }

  async run(): Promise<ExitCode> {
    const { signal, clock } = this.#session;
    // Fail at once if no node is reachable, like every other command.
    await this.#session.client();
    while (!signal.aborted) {
      const status = await this.#fetchStatus();
      if (signal.aborted) break;
      if (status !== undefined) await this.#show(status);
      else await this.#onNoResponse();
      await pause(clock, this.#everyMs, signal);
    }
    return DONE;
  }

  /** The status of the first node that responds, or undefined if none does. */
  async #fetchStatus(): Promise<ReportedStatus | undefined> {
    const { signal, settings } = this.#session;
    const client = await this.#session.client();
    const options = { timeoutMs: settings.timeoutMs ?? client.timeoutMs * MEMBER_TIMEOUT_SHARE, signal };
    let refusal: unknown;
    for (const address of this.#addresses) {
      try {
        const status = readStatus(await client.status(address, options));
        this.#onResponse(address, status);
        return status;
      } catch (error) {
        if (signal.aborted) return undefined;
        if (isRefused(error)) refusal = error;
        else if (!isUnreachable(error)) throw error;
        if (address === this.#currentAddress)
          this.#note(`${address} stopped responding: ${shortProblem(error)}`);
      }
    }
    if (refusal !== undefined) throw refusal;
    return undefined;
  }

  #onResponse(address: string, status: ReportedStatus): void {
    if (this.#currentAddress !== '' && this.#currentAddress !== address) this.#note(`switched to ${address}`);
    this.#currentAddress = address;
    this.#isDisconnected = false;
    const known = membersOf(status).map((member) => member.address);
    this.#addresses = [...new Set([address, ...known, ...this.#session.hosts])];
  }

  async #onNoResponse(): Promise<void> {
    if (this.#isDisconnected) return;
    this.#isDisconnected = true;
    this.#currentAddress = '';
    this.#note(`no node is responding; retrying ${this.#addresses.join(', ')}`);
  }

  async #show(status: ReportedStatus): Promise<void> {
    const { output, clock } = this.#session;
    if (this.#repaint === undefined) return this.#showChanges(status);
    const at = new Date(clock.wallMs()).toISOString().slice(11, 19);
    const title = `as seen by ${text(status.name)} at ${at} UTC; press Ctrl-C to exit\n`;
    await this.#repaint.show(`${output.colour.dim(title)}${renderMembers(status, styleOf(output))}`);
  }

  async #showChanges(status: ReportedStatus): Promise<void> {
    const now = new Map<string, MemberState>();
    for (const [member, condition] of memberConditions(status)) {
      // A node lists itself as "self". It has just responded, so it is alive.
      const raw = member.state === 'self' ? 'alive' : text(member.state);
      const state = this.#session.settings.json ? raw : describeMember(condition).word;
      const name = text(member.name);
      const seen = { state, incarnation: text(member.incarnation) };
      now.set(name, seen);
      await this.#onMemberState(text(status.name), name, seen);
    }
    for (const name of this.#previous.keys()) {
      if (!now.has(name))
        await this.#onMemberState(text(status.name), name, { state: 'gone', incarnation: '-' });
    }
    this.#previous = now;
  }

  async #onMemberState(by: string, name: string, seen: MemberState): Promise<void> {
    const { output, settings, clock } = this.#session;
    const before = this.#previous.get(name);
    if (before?.state === seen.state) return;
    const at = new Date(clock.wallMs()).toISOString();
    if (settings.json) {
      const { state, incarnation } = seen;
      const change = {
        at,
        name,
        state,
        before: before?.state ?? null,
        incarnation: Number(incarnation) || null,
        by,
      };
      return writeJson(output, change);
    }
    const was = before === undefined ? '' : ` (was ${before.state})`;
    await writeLine(output, `${at}  ${name} is ${seen.state}${was}, reported by ${by}`);
  }

  #note(line: string): void {
    const output: Output = this.#session.output;
    this.#repaint?.leave();
    output.note(this.#session.settings.json ? JSON.stringify({ note: line }) : line);
  }
}
