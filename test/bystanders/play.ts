import { setTimeout as sleep } from 'node:timers/promises';
import { BYSTANDERS } from './bystanders.js';
import type { Order, Scene } from './scenes.js';
import { ignore, type Twin } from './twin.js';

/** Only ends a wait that would never end. */
export const PATIENCE_MS = 20_000;

export interface Outcome {
  readonly error: string | null;
  /** Missing where waiting is allowed. */
  readonly ms?: number;
}

export const VICTIM = 'the victim';

/** Plays a scene on one twin, and returns how each participant has fared. All ids begin with `tag`. */
export async function play(twin: Twin, scene: Scene, tag: string): Promise<ReadonlyMap<string, Outcome>> {
  const outcomes = new Map<string, Outcome>();
  const record = async (name: string, work: Promise<unknown>, mayWait = false): Promise<void> => {
    const start = performance.now();
    const error = await inTime(work).then(() => null, String);
    outcomes.set(name, mayWait ? { error } : { error, ms: performance.now() - start });
  };
  const visitAll = (phase: string, starts: readonly number[]): Promise<unknown> =>
    Promise.all(
      Object.entries(BYSTANDERS).map(async ([name, visit], at) => {
        await sleep(starts[at] ?? 0);
        await record(`${name} ${phase} the commit`, visit(twin, `${tag}-${phase}${at}`));
      }),
    );

  const client = new AbortController();
  const stopping = twin.proxy.stopCommitOf(`${tag}-order-v`);
  const answer = placeOrder(twin, { ...scene.victim, id: `${tag}-order-v` }, client.signal);
  answer.catch(ignore);
  const end = await inTime(stopping).catch(() => Promise.reject(new Error(`No commit was seen.\n${twin.log}`)));
  if (scene.hangsUp) client.abort();
  // A query on the written table may wait for the commit.
  const onSameTable = [
    ...Array.from({ length: scene.readers }, (_, at) => record(`reader ${at}`, twin.post('items'), true)),
    ...scene.others.map((order, at) =>
      record(`order ${at}`, placeOrder(twin, { ...order, id: `${tag}-order-${at}` }), true),
    ),
  ];
  const visits = visitAll('during', scene.starts);
  await (scene.delay === 'hangs' ? visits : sleep(scene.delay));
  await end(scene.ending, () => record('the return of the database', waitForDatabase(twin), true));
  await Promise.all([visits, ...onSameTable, record(VICTIM, answer, true)]);
  await visitAll('after', []);
  return outcomes;
}

function placeOrder(
  twin: Twin,
  { handler, isHttp2, ...body }: Order & { id: string },
  signal?: AbortSignal,
): Promise<void> {
  if (handler !== 'consume') return twin.post(handler, body, { isHttp2, signal });
  twin.send('orders', body);
  return twin.waitFor(`message ${body.id}`);
}

async function waitForDatabase(twin: Twin): Promise<void> {
  while (twin.isRunning && (await twin.post('parts').catch(String)) !== undefined) await sleep(10);
}

function inTime<T>(work: Promise<T>): Promise<T> {
  return new Promise((resolve, reject) => {
    const timer = setTimeout(() => reject(new Error('no answer')), PATIENCE_MS);
    void work.then(resolve, reject).finally(() => clearTimeout(timer));
  });
}
