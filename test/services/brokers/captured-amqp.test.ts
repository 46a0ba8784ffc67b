import { AmqpConnection } from '@golevelup/nestjs-rabbitmq';
import { ClientRMQ, RmqRecordBuilder } from '@nestjs/microservices';
import { connect as connectManaged } from 'amqp-connection-manager';
import amqp, { type Channel, type ConfirmChannel } from 'amqplib';
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { channelWrapperBus } from '../../../packages/runtime/src/brokers/amqp/connection-manager-bus.js';
import { amqpBus } from '../../../packages/runtime/src/brokers/amqp/amqplib-bus.js';
import { golevelupBus } from '../../../packages/runtime/src/brokers/amqp/golevelup-bus.js';
import { nestBus } from '../../../packages/runtime/src/brokers/nest/bus.js';
import { watchSend } from '../../../packages/runtime/src/brokers/direct-publish.js';
import { capture } from '../../../packages/runtime/src/core/capture/capture.js';
import { amqpResender } from '../../../packages/runtime/src/brokers/amqp/resend.js';
import { nestResender } from '../../../packages/runtime/src/brokers/nest/resend.js';
import { AmqpPublisher } from '../../../packages/runtime/src/brokers/amqp/publisher.js';
import { NestPublisher } from '../../../packages/runtime/src/brokers/nest/publisher.js';
import { DestinationFull } from '../../../packages/runtime/src/brokers/shared/publisher.js';
import { withOutbox } from '../../../packages/runtime/src/scope/api.js';
import {
  buffers,
  captureRows,
  relayCall,
  relayRow,
  routeOf,
  sendThreeWays,
  takeFrom,
  values,
  type Arrival,
  type Call,
} from './captured-kit.js';
import { nowhere } from './publisher-kit.js';
import { service } from '../service.js';

const rabbitmq = await service('rabbitmq');
const silent = { log: () => undefined, warn: () => undefined, error: () => undefined };

describe.skipIf(!rabbitmq.available)('captured messages on RabbitMQ', () => {
  const seen: Arrival[] = [];
  const publisher = new AmqpPublisher(rabbitmq.url);
  // The relay makes a message persistent unless the caller has decided.
  const common = {
    publisher,
    receive: takeFrom(seen),
    except: ['deliveryMode'],
    idOf: (arrival: Arrival) => (arrival['headers'] as { eventId?: string }).eventId,
  };
  let connection: Awaited<ReturnType<typeof amqp.connect>>;
  let channel: Channel;
  let confirming: ConfirmChannel;
  const publishing = (...args: unknown[]): Call => ({
    bus: amqpBus,
    client: channel,
    method: 'publish',
    args: () => args.map((each) => (Buffer.isBuffer(each) ? Buffer.from(each) : structuredClone(each))),
  });

  beforeAll(async () => {
    connection = await amqp.connect(rabbitmq.url);
    channel = await connection.createChannel();
    confirming = await connection.createConfirmChannel();
    await channel.assertExchange('captured', 'topic');
    await channel.assertQueue('captured.all');
    await channel.bindQueue('captured.all', 'captured', 'order.*');
    await channel.consume(
      'captured.all',
      (message) => {
        if (message !== null)
          seen.push({
            body: message.content,
            exchange: message.fields.exchange,
            routingKey: message.fields.routingKey,
            ...message.properties,
          });
      },
      { noAck: true },
    );
  });
  afterAll(async () => {
    await publisher.close();
    await connection.close();
  });

  describe('amqplib', () => {
    it.each(buffers)('publishes %s', async (_, body, hasId) => {
      const options = () => ({
        contentType: 'a/b',
        priority: 3,
        expiration: 60_000,
        timestamp: 5,
        CC: ['x'],
        headers: { bytes: Buffer.from([0, 255]), nested: { '@': 'a\0', rate: 0.1 + 0.2 } },
      });
      const { rows, relayed } = await sendThreeWays(
        {
          ...common,
          bus: amqpBus,
          client: channel,
          method: 'publish',
          args: () => ['captured', 'order.placed', body(), options()],
        },
        hasId,
      );
      expect(rows[0]?.delivery).toMatchObject({ destination: 'captured', name: 'order.placed' });
      expect(relayed[0]).toMatchObject({ messageId: rows[0]?.id, deliveryMode: 2 });
    });

    it("sends to a queue, and keeps the caller's ids and delivery mode", async () => {
      const args = () => [
        'captured.all',
        Buffer.alloc(0),
        { persistent: false, messageId: 'mine', headers: { eventId: 'own' } },
      ];
      const { rows, relayed } = await sendThreeWays({
        publisher,
        receive: common.receive,
        bus: amqpBus,
        client: channel,
        method: 'sendToQueue',
        args,
      });
      expect(rows[0]?.delivery.destination).toBe('captured.all');
      expect(relayed[0]).toMatchObject({ messageId: 'mine', headers: { eventId: 'own' }, deliveryMode: 1 });
    });

    it('lets a publisher wait for the callback of a confirm channel inside the scope', async () => {
      await withOutbox({ stage: 'dual-publish', events: [routeOf({ bus: amqpBus })] }, async () => {
        await new Promise((resolve) =>
          capture(amqpBus, confirming).sendToQueue('captured.all', Buffer.from('a'), {}, resolve),
        );
        expect(seen).toEqual([]);
      });
      expect(await common.receive(1)).toMatchObject([{ body: Buffer.from('a') }]);
    });

    it("fails only the message that no queue takes, also among messages with the caller's one id", async () => {
      const calls = ['order.placed', 'nobody.listens', 'order.paid'].map((key) =>
        publishing('captured', key, Buffer.from('a'), { messageId: 'same' }),
      );
      const rows = (await Promise.all(calls.map((call) => captureRows(call, false)))).flat();
      const outcomes = await Promise.all(rows.map((row) => relayRow(publisher, routeOf({ bus: amqpBus }), row)));
      expect(outcomes).toEqual(['sent', expect.stringMatching(/^message: no queue takes it/), 'sent']);
      await common.receive(2);
      expect(await relayCall(publisher, { ...(calls[1] as Call), route: { options: { mandatory: false } } })).toBe(
        'sent',
      );
    });

    it('tells a full queue and a broker that is down from a bad message', async () => {
      await channel.assertQueue('captured.full', { arguments: { 'x-max-length': 0, 'x-overflow': 'reject-publish' } });
      const [row] = await captureRows(publishing('', 'captured.full', Buffer.from('a')), false);
      await expect(
        publisher.publishCaptured(routeOf({ bus: amqpBus }), row ?? expect.unreachable()),
      ).rejects.toBeInstanceOf(DestinationFull);
      expect(await relayCall(publisher, publishing('missing', 'a', Buffer.from('a')))).toMatch(/^message: .*NOT_FOUND/);
      const headers = { note: 'a'.repeat(70_000), last: 1 };
      expect(await relayCall(publisher, publishing('captured', 'a', Buffer.from('a'), { headers }))).toMatch(
        /^message: /,
      );
      expect(
        await relayCall(new AmqpPublisher(`amqp://${nowhere}`), publishing('captured', 'a', Buffer.from('a'))),
      ).toMatch(/^broker: /);
    });

    it('counts x-delay from the original publish', async () => {
      const [row] = await captureRows(
        publishing('captured', 'order.placed', Buffer.from('a'), { headers: { 'x-delay': 60_000 } }),
        false,
      );
      const { delivery, ...rest } = row ?? expect.unreachable();
      await relayRow(publisher, routeOf({ bus: amqpBus }), {
        ...rest,
        delivery: { ...delivery, dueAt: Number(delivery.dueAt) - 40_000 },
      });
      const [{ headers }] = (await common.receive(1)) as [Arrival];
      expect((headers as Record<string, number>)['x-delay']).toSatisfy(
        (delay: number) => delay > 10_000 && delay <= 20_000,
      );
    });
  });

  it.each([
    ['a JSON channel', true, values],
    ['a plain channel', false, [...buffers, ['a string', () => '{"id":7}', true] as const]],
  ] as const)('amqp-connection-manager sends each kind of body on %s', async (_, json, bodies) => {
    const manager = connectManaged([rabbitmq.url]);
    onTestFinished(() => manager.close());
    const trial = {
      ...common,
      bus: channelWrapperBus,
      resender: amqpResender,
      client: manager.createChannel({ json }),
    };
    for (const [, body, hasId] of bodies) {
      await sendThreeWays(
        {
          ...trial,
          method: 'publish',
          args: () => ['captured', 'order.placed', body(), { type: 't', timeout: 5_000 }],
        },
        hasId,
      );
      await sendThreeWays({ ...trial, method: 'sendToQueue', args: () => ['captured.all', body()] }, hasId);
    }
  });

  describe('golevelup', () => {
    const open = async (config: object = {}): Promise<AmqpConnection> => {
      const client = new AmqpConnection({ uri: rabbitmq.url, logger: silent, enableDirectReplyTo: false, ...config });
      await client.init();
      onTestFinished(() => client.close());
      return client;
    };

    it('sends each kind of body', async () => {
      const client = await open();
      for (const [, body, hasId] of [...values, ['nothing', () => undefined, false] as const])
        await sendThreeWays(
          {
            ...common,
            bus: golevelupBus,
            resender: amqpResender,
            client,
            method: 'publish',
            args: () => ['captured', 'order.placed', body(), { appId: 'shop' }],
          },
          hasId,
        );
    });

    it('keeps the default options that newer versions have', async () => {
      const client = await open({
        defaultPublishOptions: { appId: 'shop', type: 'default', headers: { tenant: 'north' } },
      });
      await relayCall(publisher, {
        bus: golevelupBus,
        client,
        method: 'publish',
        args: () => ['captured', 'order.placed', {}, { type: 'own' }],
      });
      expect(await common.receive(1)).toMatchObject([{ appId: 'shop', type: 'own', headers: { tenant: 'north' } }]);
    });
  });

  describe("Nest's client", () => {
    const client = new ClientRMQ({ urls: [rabbitmq.url], queue: 'captured.all', noAssert: true });
    const trial = {
      ...common,
      bus: nestBus,
      resender: nestResender,
      client,
      method: 'emit',
      publisher: new NestPublisher(() => client),
      route: { client: 'EVENTS' },
    };
    afterAll(() => client.close());

    // Without a record, only the relay's copy has the id in its properties.
    it.each(values)('emits %s', async (_, body, hasId) => {
      const { idOf, ...rest } = trial;
      const { rows, relayed } = await sendThreeWays(
        { ...rest, except: ['deliveryMode', 'messageId', 'headers'], args: () => ['order.placed', body()] },
        hasId,
      );
      expect(idOf(relayed[0] as Arrival)).toBe(rows[0]?.id);
    });

    it('emits a record with an object as its pattern', async () => {
      const record = () =>
        new RmqRecordBuilder({ id: 7 }).setOptions({ priority: 2, headers: { tenant: 'north' } }).build();
      const { rows } = await sendThreeWays(
        { ...trial, args: () => [{ role: 'order', cmd: 'placed', v: { n: 1 } }, record()] },
        true,
      );
      expect(rows[0]?.delivery.destination).toBe(
        client['normalizePattern']({ role: 'order', cmd: 'placed', v: { n: 1 } } as never),
      );
    });

    it('does not let a stored pattern lead past the route', async () => {
      const [row] = await captureRows({ ...trial, args: () => [{ cmd: 'placed' }, {}] }, false);
      const { delivery, ...rest } = row ?? expect.unreachable();
      const changed = { ...rest, delivery: { ...delivery, options: { pattern: '"other"' } } };
      expect(await relayRow(trial.publisher, routeOf(trial), changed)).toMatch(
        /^message: its pattern "other" is not its destination/,
      );
    });

    it('stores nothing for data that Nest refuses, and passes its error on', async () => {
      await expect(captureRows({ ...trial, args: () => ['order.placed', undefined] })).rejects.toThrow(
        /invalid data or message pattern/i,
      );
    });
  });

  it.for(['createChannel', 'createConfirmChannel'])(
    "does not let TCP delay the broker's answer after %s",
    async (create) => {
      const own = await amqp.connect(rabbitmq.url);
      onTestFinished(() => own.close());
      const sender = await own[create]();
      const setNoDelay = vi.spyOn(sender.connection.stream, 'setNoDelay');

      await new Promise((onSent) => watchSend(sender, 'sendToQueue', ['nobody', Buffer.from('{}')], onSent));

      expect(setNoDelay).toHaveBeenCalledWith(true);
    },
  );
});
