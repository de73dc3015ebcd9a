import t from 'tap';
import type { Shell } from '../../bench/harness/shell.ts';
import { ControlConnection } from '../../bench/protocols/control-connection.ts';
import { fetchRing } from '../../bench/servers/node-info.ts';
import { writeBody } from '../../src/wire/body.ts';
import { HELLO, OWNERS, RESULT, RING, STATUS } from '../../src/wire/message-type.ts';
import { ScriptedNetwork, type ScriptedNode, TurningClock } from './scripted-network.ts';

class Control {
  readonly clock = new TurningClock();
  readonly network = new ScriptedNetwork(this.clock, 9);
  readonly node: ScriptedNode = this.network.addNodes(1)[0]!;
  readonly shell: Shell = {
    clock: this.clock,
    network: this.network,
    ownCpu: () => ({ userUs: 0, systemUs: 0 }),
    say() {},
  };

  open(address = 'node:1'): Promise<ControlConnection> {
    return this.after(5, ControlConnection.open(address, this.shell));
  }

  /** Advances the clock, and returns the promise. */
  async after<T>(ms: number, promise: Promise<T>): Promise<T> {
    promise.catch(() => {}); // The caller handles the rejection later.
    await this.clock.advanceAsync(ms);
    return promise;
  }
}

t.test('a request resolves with its response, and leaves no timer', async (t) => {
  const control = new Control();
  control.node.status = () => ({ answer: 42 });
  const connection = await control.open();
  t.strictSame(await control.after(5, connection.request(STATUS)), { answer: 42 });
  t.equal(control.clock.pendingTimers, 0);
});

t.test('a rejected request has the error code from the node', async (t) => {
  const control = new Control();
  const connection = await control.open();
  await t.rejects(control.after(5, connection.request(OWNERS)), { code: 'UNKNOWN_TYPE', definite: true });
});

t.test('a request without a response times out, and the late response is dropped', async (t) => {
  const control = new Control();
  const connection = await control.open();
  control.node.stallUntilMs = control.clock.monotonicMs() + 15_000;
  await t.rejects(control.after(11_000, connection.request(STATUS)), { code: 'TIMEOUT', message: /STATUS/ });
  await control.clock.advanceAsync(10_000);
  t.strictSame(await control.after(5, connection.request(STATUS)), {});
});

t.test('a lost connection fails pending and later requests', async (t) => {
  const control = new Control();
  const connection = await control.open();
  control.node.script = (_frame, _outbox, link) => {
    link.hangUp();
    return true;
  };
  await t.rejects(control.after(5, connection.request(STATUS)), { code: 'CONNECTION_LOST' });
  await t.rejects(connection.request(STATUS), { code: 'CONNECTION_LOST' });
});

t.test('opening fails for an unreachable node, and ignores unsolicited responses', async (t) => {
  const control = new Control();
  await t.rejects(control.open('node:7'), { code: 'CONNECT_FAILED', message: /node:7: connection refused/ });
  control.node.script = (frame, outbox) => {
    if (frame.type === HELLO) writeBody(outbox, RESULT, 999, {});
    return false;
  };
  t.ok(await control.open(), 'an unsolicited response is ignored');
});

t.test('a RING response without valid members is a protocol error', async (t) => {
  const control = new Control();
  const connection = await control.open();
  t.strictSame(await control.after(5, fetchRing(connection)), {
    members: [{ name: 'n1', address: 'node:1' }],
    live: ['n1'],
  });
  for (const body of [
    {},
    { members: [] },
    { members: [{ name: 'n1' }], live: [] },
    { members: 1, live: [] },
  ]) {
    control.node.script = (frame, outbox) => {
      if (frame.type === RING) writeBody(outbox, RESULT, frame.id, body);
      return frame.type === RING;
    };
    await t.rejects(control.after(5, fetchRing(connection)), { code: 'PROTOCOL' }, JSON.stringify(body));
  }
});
