import { once } from 'node:events';
import { createServer, type AddressInfo } from 'node:net';
import { ClientMqtt, MqttRecordBuilder } from '@nestjs/microservices';
import aedes from 'aedes';
import { expect, it, onTestFinished } from 'vitest';
import { nestBus } from '../../packages/runtime/src/buses/nest.js';
import { NestPublisher } from '../../packages/runtime/src/relay/nest-publisher.js';
import { sendThreeWays, takeFrom, type Arrival } from './captured-kit.js';

it("keeps the options of an MQTT record of Nest's client", async () => {
  const broker = aedes.createBroker();
  const server = createServer(broker.handle).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const seen: Arrival[] = [];
  broker.on('publish', ({ topic, payload, qos, retain }, sender) => {
    if (sender !== null) seen.push({ topic, body: Buffer.from(payload), qos, retain });
  });
  const client = new ClientMqtt({ url: `mqtt://127.0.0.1:${(server.address() as AddressInfo).port}` });
  onTestFinished(async () => {
    await client.close();
    broker.close();
    server.close();
  });
  const trial = {
    bus: nestBus,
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

  expect(record.relayed).toMatchObject([{ qos: 2, retain: true }]);
  expect(plain.relayed).toMatchObject([{ qos: 1, retain: false }]);
});
