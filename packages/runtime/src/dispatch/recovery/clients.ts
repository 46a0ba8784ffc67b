// Recovery's publisher: the clients that the service has lent with `recoverWith`, or a publisher of the relay.
import { isDeepStrictEqual } from 'util';
import { toFault } from '../../brokers/classify-error.js';
import { BrokerDown, BrokerFault, DestinationFull } from '../../brokers/shared/publisher.js';
import type { Publisher } from '../../brokers/shared/publisher.js';
import type { Resender } from '../../brokers/shared/resender.js';
import { safeReasonOf } from '../../brokers/shared/safe-reason.js';
import { compareServers } from '../../brokers/shared/same-server.js';
import { settlesWithin } from '../../common/clock.js';
import type { Clock } from '../../common/clock.js';
import type { BrokerServer, CapturedRoute } from '../../message/delivery.js';
import type { CapturedOutboxMessage } from '../../message/outbox-message.js';
import { findNewestClient } from './newest-clients.js';
import { findClients } from './recover-with.js';
import type { OpenClient } from './recover-with.js';
import type { RecoveredRoute, Way } from './routes.js';

/** This process could not send the message even to a broker that works. Another may have the client. */
export class NoClient extends BrokerFault {}

/** A client that connects for longer than this gets no message, so that none is sent late and out of its order. */
const connectMs = 2_500;
/** Until then, further attempts wait for the same connect. */
const abandonMs = 30_000;

/** A client that is borrowed from the service for consecutive batches. */
interface Loan {
  readonly client: Promise<unknown>;
  readonly openedAt: number;
  isOpening: boolean;
  /** Lets the service's callback close what it has opened. Resolves when it has. */
  end(): Promise<void>;
}

/** The relay's publishers for these transports keep the order of a batch. */
const orderedTransports = /^(?:amqp|bull|bullmq|kafka|nats|redis-.*)$/;

/** Returns which sends of a route may start together. */
export function findOrder({ route: { transport }, way }: RecoveredRoute): Resender['order'] {
  if ('client' in way) return way.resender.order;
  return orderedTransports.test(transport) ? 'connection' : transport === 'call' ? undefined : 'key';
}

export class ClientPublisher implements Publisher {
  private readonly loans = new Map<OpenClient | string, Loan>();
  /** Each send starts after the one before it, however long it takes to find their clients. */
  private lastStart: Promise<unknown> = Promise.resolve();
  /** The loans that have failed in this batch. The other messages do not wait for them again. */
  private failures = new Map<Loan, Error>();
  /** The sends since the last reset. A client is given back only when they have their answers. */
  private sends = new Set<Promise<unknown>>();

  private readonly routes: ReadonlyMap<string, RecoveredRoute>;
  private readonly clock: Clock;
  private readonly broker: string;

  constructor(routes: ReadonlyMap<string, RecoveredRoute>, clock: Clock, broker: string) {
    this.routes = routes;
    this.clock = clock;
    this.broker = broker;
  }

  brokerOf(): null {
    return null;
  }

  publish(): Promise<void> {
    return Promise.reject(new Error('recovery sends only captured messages'));
  }

  brokerOfCaptured(): string {
    return this.broker;
  }

  async publishCaptured(route: CapturedRoute, given: CapturedOutboxMessage): Promise<void> {
    const message = { ...given, isRecovered: true };
    const way = this.routes.get(route.type)?.way;
    if (way === undefined) throw new NoClient(`this process has no route for '${route.type}'`);
    const resender = 'client' in way ? way.resender : throughPublisher;
    const names = [message.type, message.delivery.destination, message.delivery.name ?? ''];
    const tried = new Set<unknown>();
    let fault: Error | null = null;
    for (;;) {
      const starting = this.lastStart.then(async () => {
        const client = await this.findClient(route, way, message, tried);
        tried.add(client);
        const sending = (async () => await resender.send(client, message, route))();
        this.watch(sending);
        return { sending };
      });
      this.lastStart = starting.catch((): undefined => undefined);
      const { sending } = await starting.catch((error: unknown) => Promise.reject(fault ?? (error as Error)));
      try {
        return void (await sending);
      } catch (error) {
        const own = 'client' in way ? toFault(resender, error, names) : (error as Error);
        if (!(own instanceof BrokerFault) || own instanceof DestinationFull) throw own;
        // The newest client with this name may have been closed by its request, so the next one is tried. Keep an error
        // that the message may have caused, because the message may also have broken the other clients' connection.
        if (fault === null || fault instanceof BrokerDown) fault = own;
      }
    }
  }

  /** Gives the clients back, so that the next send asks the service for them again. A connect that is under way goes on. */
  reset(): Promise<void> {
    const isKept = ({ isOpening, openedAt }: Loan): boolean => isOpening && this.clock.now() - openedAt < abandonMs;
    void this.endLoans((loan) => !isKept(loan));
    return Promise.resolve();
  }

  close(): Promise<void> {
    return this.endLoans(() => true);
  }

  private async endLoans(isEnded: (loan: Loan) => boolean): Promise<void> {
    const ended = Array.from(this.loans).filter(([, loan]) => isEnded(loan));
    for (const [key] of ended) this.loans.delete(key);
    this.failures = new Map();
    const answered = Promise.all(Array.from(this.sends));
    this.sends = new Set();
    if (ended.length === 0) return;
    const ending = answered.then(() => Promise.all(ended.map(([, loan]) => loan.end())));
    await settlesWithin(this.clock, connectMs, ending);
  }

  private watch(sending: Promise<unknown>): void {
    const { sends } = this;
    const forget = (): boolean => sends.delete(answered);
    const answered: Promise<unknown> = sending.then(forget, forget);
    sends.add(answered);
  }

  private async findClient(
    route: CapturedRoute,
    way: Way,
    message: CapturedOutboxMessage,
    tried: ReadonlySet<unknown>,
  ): Promise<unknown> {
    // Routes with one connection share a publisher, as they do in the relay.
    const offers: readonly (readonly [OpenClient | string, OpenClient])[] =
      'client' in way
        ? findClients(way.client).map((open) => [open, open] as const)
        : [[`${route.transport} ${route.connection ?? ''}`, lendPublisher(way.publisher)]];
    const resender = 'client' in way ? way.resender : throughPublisher;
    const needsAll = resender.identify !== undefined && offers.length > 1;
    const fitting: unknown[] = [];
    let failure: Error | null = null;
    // The clients with the route's name may all belong to other destinations.
    const [newest] = 'client' in way ? findNewestClient(message.type, message.delivery.destination) : [];
    for (const [key, open] of newest === undefined ? offers : [...offers, [newest, newest] as const]) {
      if (open === newest && fitting.length > 0) break;
      try {
        const client = await this.borrow(key, open);
        if (tried.has(client) || (await resender.fits?.(client, message)) === false) continue;
        assertSameServer(route, message, resender.serverOf?.(client, route));
        fitting.push(client);
      } catch (error) {
        failure = new BrokerDown(safeReasonOf(error).replace('The outbox relay does not start: ', ''));
      }
      if (fitting.length > 0 && !needsAll) return fitting[0];
    }
    if (fitting.length === 0)
      throw failure ?? new NoClient(`this process has no client for '${message.delivery.destination}'`);
    const identities = fitting.map((client) => resender.identify?.(client));
    if (identities.every((each) => isDeepStrictEqual(each, identities[0]))) return fitting[0];
    throw new NoClient('several different clients have its name. Give each its own in recoverWith and recoverRoute');
  }

  private async borrow(key: OpenClient | string, open: OpenClient): Promise<unknown> {
    const loan = this.loans.get(key) ?? openLoan(open, this.clock.now());
    this.loans.set(key, loan);
    if (loan.isOpening && !this.failures.has(loan) && !(await settlesWithin(this.clock, connectMs, loan.client)))
      this.failures.set(loan, new Error('its client is still connecting'));
    const failure = this.failures.get(loan);
    if (failure !== undefined) throw failure;
    return loan.client;
  }
}

function assertSameServer(
  route: CapturedRoute,
  { delivery }: CapturedOutboxMessage,
  own: BrokerServer | undefined,
): void {
  const other = compareServers(route, delivery.server, own);
  if (other !== null)
    throw new Error(`they are meant for ${other.meant}, and this process uses ${other.actual}.${other.alias}`);
}

function openLoan(open: OpenClient, openedAt: number): Loan {
  let giveBack: () => void = (): undefined => undefined;
  const given = new Promise<void>((resolve) => (giveBack = resolve));
  let closed: Promise<unknown> = Promise.resolve();
  const client = new Promise<unknown>((resolve, reject) => {
    const lack = (): void => reject(new Error('its client is not connected yet'));
    const use = (lent: unknown): Promise<void> => {
      if (lent === null || lent === undefined) lack();
      else resolve(lent);
      return given;
    };
    closed = (async () => await open(use))().then(lack, reject);
  });
  const end = async (): Promise<void> => {
    giveBack();
    await closed;
  };
  const loan: Loan = { client, openedAt, isOpening: true, end };
  const opened = (): void => void (loan.isOpening = false);
  client.then(opened, opened);
  return loan;
}

const throughPublisher: Resender = {
  serverOf: (publisher, route) => (publisher as Publisher).server?.(route),
  send: (publisher, message, route) => (publisher as Required<Publisher>).publishCaptured(route, message),
};

/** It is closed once the rows are sent, so that it does not keep the process from ending. */
function lendPublisher(create: () => Publisher): OpenClient {
  return async (send) => {
    const publisher = create();
    await send(publisher);
    await publisher.close();
  };
}
