/**
 * The load of a restore (`src/docs/backup.md`), in three models.
 *
 * The first has one key on three replicas, which adopt the configurations at any time, or skip one. Node 0 coordinates a client's
 * increment. The second has a late copy of the request that closes the cluster. In the third, node 0 runs a request that names
 * no key, and repeats its round under each new epoch.
 */
import { includes, type Model, replaced } from './search.ts';

const LOST = 'an acknowledged write has found the key missing, and the restore goes on';
const STUCK = 'the cluster is closed after its restore has finished';
const PARTIAL = 'a client has counted or flushed a partly restored cluster';
const MISSED = 'a request has begun and succeeded while the cluster was closed';

export const CLOSING_RULES = {
  'a node that knows of the load refuses clients': LOST,
  'the load fences the replicas': LOST,
  'a request in flight fails when its node learns of the load': LOST,
  'the restore looks for keys again after it has closed the cluster': LOST,
  'only replicas that know of the load reply to that probe': LOST,
  'the probe waits for accepted writes': LOST,
};

export const OPENING_RULES = {
  'the epoch is read before the marker': STUCK,
  'the marker forbids closing before the load ends': STUCK,
  'the end always takes a new epoch': STUCK,
};

export const KEYLESS_RULES = {
  'a flush checks for a load before each round': PARTIAL,
  'a read checks for a load after its round': PARTIAL,
  'a load that has ended counts too': PARTIAL,
  'a round needs a quorum under its epoch': MISSED,
};

const [BEFORE, LOADING, AFTER] = [0, 1, 2];
const NODES = [0, 1, 2];
const MAJORITIES = [0b011, 0b101, 0b110];
const isMajority = (set: number) => MAJORITIES.some((majority) => includes(set, majority));

/** The sets are of replicas. */
interface Closing {
  readonly chosen: number;
  readonly epochs: readonly number[];
  readonly restore: 'probing' | 'writing' | 'refused';
  readonly probed: number;
  readonly restored: number;
  readonly client: 'new' | 'reading' | 'writing' | 'acknowledged' | 'failed';
  readonly read: number;
  readonly hasFoundKey: boolean;
  readonly accepted: number;
  readonly logged: number;
}

export function closingModel(without?: keyof typeof CLOSING_RULES): Model<Closing> {
  type Step = readonly [string, Partial<Closing>];

  function* adoptions({ chosen, epochs, client }: Closing): Iterable<Step> {
    const fails =
      (client === 'reading' || client === 'writing') &&
      without !== 'a request in flight fails when its node learns of the load';
    for (const node of NODES)
      for (let epoch = epochs[node]! + 1; epoch <= chosen; epoch++) {
        const isNews = node === 0 && epochs[0] === BEFORE;
        yield [
          `${node} adopts ${epoch}`,
          { epochs: replaced(epochs, node, epoch), ...(isNews && fails && { client: 'failed' }) },
        ];
      }
  }

  function* restoreSteps({
    chosen,
    epochs,
    restore,
    probed,
    restored,
    accepted,
    logged,
  }: Closing): Iterable<Step> {
    if (chosen === BEFORE) return yield ['close', { chosen: LOADING }];
    if (chosen === AFTER) return;
    if (restore === 'refused' || isMajority(restored)) yield ['open', { chosen: AFTER }];
    const isChecked =
      isMajority(probed) || without === 'the restore looks for keys again after it has closed the cluster';
    if (restore === 'probing' && isChecked) yield ['find no key', { restore: 'writing' }];
    const visible = without === 'the probe waits for accepted writes' ? logged : accepted;
    for (const node of NODES) {
      const [bit, knows] = [1 << node, epochs[node] === LOADING];
      if (restore === 'writing' && knows) yield [`restore at ${node}`, { restored: restored | bit }];
      if (
        restore === 'probing' &&
        (knows || without === 'only replicas that know of the load reply to that probe')
      )
        yield [`probe ${node}`, includes(visible, bit) ? { restore: 'refused' } : { probed: probed | bit }];
    }
  }

  function* clientSteps(state: Closing): Iterable<Step> {
    const { epochs, client, read, hasFoundKey, restored, accepted, logged } = state;
    if (
      client === 'new' &&
      (epochs[0] !== LOADING || without === 'a node that knows of the load refuses clients')
    )
      yield ['begin', { client: 'reading' }];
    if (client === 'reading' && isMajority(read)) yield ['compute', { client: 'writing' }];
    if (client === 'writing' && isMajority(logged)) yield ['acknowledge', { client: 'acknowledged' }];
    for (const node of NODES) {
      const bit = 1 << node;
      if (includes(accepted, bit)) yield [`log at ${node}`, { logged: logged | bit }];
      if ((epochs[node] === BEFORE) !== (epochs[0] === BEFORE) && without !== 'the load fences the replicas')
        continue;
      if (client === 'reading')
        yield [`read ${node}`, { read: read | bit, hasFoundKey: hasFoundKey || includes(restored, bit) }];
      if (client === 'writing') yield [`accept at ${node}`, { accepted: accepted | bit }];
    }
  }

  return {
    initial: {
      chosen: BEFORE,
      epochs: [BEFORE, BEFORE, BEFORE],
      restore: 'probing',
      probed: 0,
      restored: 0,
      client: 'new',
      read: 0,
      hasFoundKey: false,
      accepted: 0,
      logged: 0,
    },
    steps: (state) => [...adoptions(state), ...restoreSteps(state), ...clientSteps(state)],
    violation: ({ client, hasFoundKey, restore }) =>
      client === 'acknowledged' && !hasFoundKey && restore === 'writing' ? LOST : undefined,
  };
}

interface Opening {
  readonly epoch: number;
  readonly isLoading: boolean;
  readonly marker: 'checking' | 'ending' | 'deleted';
  readonly hasOpened: boolean;
  /** What the late request has read so far. */
  readonly seenEpoch: number | undefined;
  readonly hasSeenMarker: boolean;
}

export function openingModel(without?: keyof typeof OPENING_RULES): Model<Opening> {
  return {
    initial: {
      epoch: 0,
      isLoading: false,
      marker: 'checking',
      hasOpened: false,
      seenEpoch: undefined,
      hasSeenMarker: false,
    },
    *steps({ epoch, isLoading, marker, hasOpened, seenEpoch, hasSeenMarker }) {
      const mayClose =
        marker === 'checking' ||
        (marker === 'ending' && without === 'the marker forbids closing before the load ends');
      if (seenEpoch === undefined) yield ['read the epoch', { seenEpoch: epoch }];
      if (mayClose && (seenEpoch !== undefined || without === 'the epoch is read before the marker'))
        yield ['read the marker', { hasSeenMarker: true }];
      if (hasSeenMarker && seenEpoch === epoch) yield ['close', { epoch: epoch + 1, isLoading: true }];
      if (marker === 'checking') yield ['mark the end', { marker: 'ending' }];
      if (marker !== 'ending') return;
      const next = isLoading || without !== 'the end always takes a new epoch' ? epoch + 1 : epoch;
      if (hasOpened) yield ['delete the marker', { marker: 'deleted' }];
      else yield ['open', { epoch: next, isLoading: false, hasOpened: true }];
    },
    violation: ({ marker, isLoading }) => (marker === 'deleted' && isLoading ? STUCK : undefined),
  };
}

interface Keyless {
  readonly chosen: number;
  readonly epochs: readonly number[];
  readonly request: 'new' | 'read' | 'flush' | 'succeeded';
  /** Node 0's epoch when the request arrived. */
  readonly firstEpoch: number;
  /** It arrived after a majority had adopted the load, so after the probe could have ended. */
  readonly isLate: boolean;
  readonly roundEpoch: number | undefined;
  readonly replied: number;
}

export function keylessModel(without?: keyof typeof KEYLESS_RULES): Model<Keyless> {
  type Step = readonly [string, Partial<Keyless>];

  function* requestSteps(state: Keyless): Iterable<Step> {
    const { epochs, request, firstEpoch, roundEpoch, replied } = state;
    const epoch = epochs[0]!;
    if (request === 'succeeded') return;
    if (request === 'new') {
      if (epoch === LOADING) return;
      const isLate = epochs.filter((each) => each !== BEFORE).length >= 2;
      for (const kind of ['read', 'flush'] as const)
        yield [kind, { request: kind, firstEpoch: epoch, isLate }];
      return;
    }
    const seesLoad =
      without === 'a load that has ended counts too' ? epoch === LOADING : epoch !== firstEpoch;
    if (request === 'read' || !seesLoad || without === 'a flush checks for a load before each round')
      yield ['start a round', { roundEpoch: epoch, replied: 0 }];
    for (const node of NODES)
      if (epochs[node] === roundEpoch) yield [`${node} replies`, { replied: replied | (1 << node) }];
    const hasQuorum =
      without === 'a round needs a quorum under its epoch' ? replied !== 0 : isMajority(replied);
    if (
      hasQuorum &&
      (request === 'flush' || !seesLoad || without === 'a read checks for a load after its round')
    )
      yield ['succeed', { request: 'succeeded' }];
  }

  return {
    initial: {
      chosen: BEFORE,
      epochs: [BEFORE, BEFORE, BEFORE],
      request: 'new',
      firstEpoch: BEFORE,
      isLate: false,
      roundEpoch: undefined,
      replied: 0,
    },
    *steps(state) {
      const { chosen, epochs } = state;
      if (chosen !== AFTER) yield [chosen === BEFORE ? 'close' : 'open', { chosen: chosen + 1 }];
      for (const node of NODES)
        for (let epoch = epochs[node]! + 1; epoch <= chosen; epoch++)
          yield [`${node} adopts ${epoch}`, { epochs: replaced(epochs, node, epoch) }];
      yield* requestSteps(state);
    },
    violation({ request, roundEpoch, isLate }) {
      if (request !== 'succeeded') return undefined;
      if (roundEpoch === LOADING) return PARTIAL;
      return isLate && roundEpoch === BEFORE ? MISSED : undefined;
    },
  };
}
