import { once } from 'node:events';
import { createServer, type AddressInfo } from 'node:net';
import { ClientMqtt, MqttRecordBuilder } from '@nestjs/microservices';
import aedes from 'aedes';
import { connectAsync } from 'mqtt';
import { expect, it, onTestFinished } from 'vitest';
import { callBus } from '../../packages/runtime/src/brokers/call/bus.js';
import { nestBus } from '../../packages/runtime/src/brokers/nest/bus.js';
import { callResender } from '../../packages/runtime/src/brokers/call/resend.js';
import { nestResender } from '../../packages/runtime/src/brokers/nest/resend.js';
import { CallPublisher } from '../../packages/runtime/src/brokers/call/publisher.js';
import { NestPublisher } from '../../packages/runtime/src/brokers/nest/publisher.js';
import { sendThreeWays, takeFrom, type Arrival } from './captured-kit.js';

it("keeps the options of a record of Nest's MQTT client, and of a plain call", async () => {
  const broker = aedes.createBroker();
  const server = createServer(broker.handle).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const seen: Arrival[] = [];
  broker.on('publish', ({ topic, payload, qos, retain }, sender) => {
    if (sender !== null) seen.push({ topic, body: Buffer.from(payload), qos, retain });
  });
  const url = `mqtt://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const [client, bare] = [new ClientMqtt({ url }), await connectAsync(url)];
  onTestFinished(async () => {
    await Promise.all([client.close(), bare.endAsync()]);
    broker.close();
    server.close();
  });
  const trial = {
    bus: nestBus,
    resender: nestResender,
    client,
    method: 'emit',
    route: { client: 'EVENTS' },
    publisher: new NestPublisher(() => client),
    receive: takeFrom(seen),
  };

  const record = await sendThreeWays(
    { ...trial, args: () => ['orders/7', new MqttRecordBuilder({ id: 7 }).setQoS(2).setRetain(true).build()] },
    true,
  );
  const plain = await sendThreeWays(
    { ...trial, except: ['qos'], args: () => ['orders/7', { key: 'a', value: 1 }] },
    true,
  );
  const called = await sendThreeWays({
    bus: callBus('mqtt.publishAsync', 1),
    resender: callResender,
    client: bare,
    method: 'publishAsync',
    args: () => ['orders/7', '{"id":7}', { qos: 2 }],
    route: { destinations: ['mqtt.publishAsync'], findClient: () => bare },
    publisher: new CallPublisher(() => undefined),
    receive: takeFrom(seen),
  });

  expect(called.relayed).toMatchObject([{ topic: 'orders/7', qos: 2 }]);
  expect(record.relayed).toMatchObject([{ qos: 2, retain: true }]);
  expect(plain.relayed).toMatchObject([{ qos: 1, retain: false }]);
});
