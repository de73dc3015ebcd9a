/** What changes the cluster while it serves: who is in it, and with which share. How far data moves then is chosen like everything else. */
import { type Body, writeBody } from '../../../src/wire/body.ts';
import { CHANGE_CLUSTER } from '../../../src/wire/message-type.ts';
import { offerAt, type StepKind } from './step-kind.ts';

export const REPLICAS_MAX = 5;
const WEIGHTS = [1, 2, 5] as const;
/** In which the next configuration should come. */
const ONWARD_MS_MAX = 1000;

/** `join z`: a new machine asks to be a member, perhaps under the name of one that was removed. */
export const join: StepKind = {
  name: 'join',
  weight: 0.5,
  offer(world, offers) {
    if (!world.options.isChanging) return;
    for (const { name, isRunning, isRemoved } of world.sites.values())
      if (!world.ownership.isMember(name) && (!isRunning || isRemoved)) offers.push(offerAt(this, name));
  },
  take(world, [name]) {
    const site = world.site(name!);
    if (world.ownership.isMember(name!) || (site.isRunning && !site.isRemoved)) return false;
    world.tell?.(`${name} joins, as a new machine`);
    world.remove(name!);
    world.start(name!);
    return true;
  },
};

const FIELDS: Readonly<Record<string, (subject: string, weight: string) => Body>> = {
  leave: (name) => ({ name }),
  weight: (name, weight) => ({ name, weight: Number(weight) }),
  replicas: (replicas) => ({ replicas: Number(replicas) }),
  abort: () => ({}),
  remove: (name) => ({ name, force: true }),
};

/**
 * `change a leave c`, `change a remove c`, `change a weight c 2`, `change a replicas 4`: an operator asks a for it; `change a abort`: no member
 * wants it any more.
 */
export const change: StepKind = {
  name: 'change',
  weight: 0.15,
  offer(world, offers) {
    if (world.options.isChanging && world.operator.isIdle) offers.push(offerAt(this, '', []));
  },
  draw({ sites, buried }, _offer, random) {
    const names = [...sites.keys()];
    const [at, name] = [names[random.below(names.length)]!, names[random.below(names.length)]!];
    if (buried !== undefined && random.below(2) === 0) return [at, 'remove', buried.name];
    if (random.below(4) === 0) return [at, 'abort'];
    if (random.below(4) === 0) return [at, 'replicas', String(1 + random.below(REPLICAS_MAX))];
    if (random.below(2) === 0) return [at, 'leave', name];
    return [at, 'weight', name, String(WEIGHTS[random.below(WEIGHTS.length)]!)];
  },
  take(world, [at, what, subject, weight]) {
    const site = world.sites.get(at!);
    if (site?.isServing !== true || site.isStalled || !world.operator.isIdle) return false;
    const asked = { change: what, ...FIELDS[what!]!(subject!, weight!) };
    const text = `the operator at ${at}: ${[what, subject, weight].join(' ').trim()}`;
    world.tell?.(text);
    return world.operator.ask(
      site.address,
      (outbox, id) => writeBody(outbox, CHANGE_CLUSTER, id, asked),
      (answer) => world.tell?.(`${text} → ${answer.kind === 'error' ? answer.message : 'it is wanted'}`),
    );
  },
};

/**
 * `onward`: data moves on to the next configuration. Time passes without faults, but messages of requests stay where they are, and
 * what comes behind them.
 */
export const onward: StepKind = {
  name: 'onward',
  weight: 0.3,
  offer(world, offers) {
    if (world.ownership.isChanging) offers.push(offerAt(this, '', []));
  },
  async take(world) {
    const { epoch } = world.ownership.config;
    world.tell?.('data moves on');
    await world.pass(ONWARD_MS_MAX, () => world.ownership.config.epoch > epoch, 'background');
    world.tell?.(`the owners are those of epoch ${world.ownership.config.epoch}`);
    return true;
  },
};
