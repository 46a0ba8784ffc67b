import { describe, expect, it } from 'vitest';
import { chooseTransports } from '../../src/set-up/relay/transports.js';
import { defaultCodeStyle } from '../../src/outbox-code/node/code-style.js';
import { readTemplate } from '../../src/outbox-code/common/files.js';
import { chooseLeaders, leaders, leadersIn } from '../../src/outbox-code/common/leaders.js';
import { withPublishers } from '../../src/outbox-code/node/own-publishers.js';
import {
  onlyPublishers,
  publishers,
  publishersIn,
  relayTransports,
  type RelayTransport,
} from '../../src/outbox-code/node/publishers.js';
import { renderAll } from './render.js';

const routes = readTemplate('outbox/route-types.ts');
const all = readTemplate('outbox/relay/publishers.ts');

describe('the publishers of a relay', () => {
  it('are in the template, each with its class, and serve a transport that a route can have', () => {
    expect(publishersIn(all)).toEqual(relayTransports);
    for (const { className, file } of Object.values(publishers))
      expect(readTemplate(`outbox/relay/${file}`)).toMatch(
        new RegExp(`export class ${className} (?:implements |extends Base\\w+)Publisher`),
      );
    // Bull's publisher sends captured messages only, whose routes are not in routes.ts.
    expect(
      relayTransports.filter((name) => !routes.includes(`readonly transport: '${publishers[name].transport}';`)),
    ).toEqual(['bull', 'call']);
  });

  it('bring what reads their settings, where they have any', () => {
    const hasIt = (transport: RelayTransport): boolean =>
      renderAll(defaultCodeStyle, [transport]).some(({ content }) => content.includes('/relay/setting'));
    expect([hasIt('kafkajs'), hasIt('nest')]).toEqual([true, false]);
    expect(onlyPublishers(all, ['kafkajs'])).toContain("import { setting } from './setting.js';");
    expect(onlyPublishers(all, ['nest'])).not.toContain('setting');
  });

  it.each(relayTransports)('are imported alone, so that no other client is loaded: %s', (transport) => {
    const imported = renderAll(defaultCodeStyle, [transport]).flatMap(
      ({ content }) => content.match(/[\w-]+-publisher/g) ?? [],
    );
    expect(imported).toEqual([publishers[transport].file.replace('.ts', '')]);
  });
});

describe('the servers by which relays agree on who leads', () => {
  it('are in the relay, each with its class', () => {
    const files = renderAll(defaultCodeStyle, ['amqp'], undefined, Object.keys(leaders));
    expect(leadersIn(files.find(({ file }) => file.endsWith('/parts.ts')).content)).toEqual(Object.keys(leaders));
    for (const { className, file } of Object.values(leaders))
      expect(readTemplate(`outbox/relay/${file}`)).toContain(`export class ${className} implements Lead`);
  });

  it('are none, and bring no client, unless one is asked for', () => {
    const files = renderAll(defaultCodeStyle, ['amqp']);
    expect(files.filter(({ content }) => /-lead'|from '(?:ioredis|redis|etcd3)'/.test(content))).toEqual([]);
  });

  it.each([
    ['ioredis', ['ioredis']],
    ['redis', ['redis']],
    ['ioredis', []],
    ['ioredis', ['ioredis', 'redis']],
  ] as const)('is Redis through the client that the service has: %s of %s', (client, packages) => {
    expect(chooseLeaders([], 'redis', new Set(packages))).toEqual([client]);
    expect(chooseLeaders(['redis', 'etcd'], 'redis', new Set(packages))).toEqual(['redis', 'etcd']);
  });
});

describe('a publishers.ts that was edited', () => {
  const fresh = onlyPublishers(all, ['nest', 'amqp', 'kafkajs']);

  it.each([
    ['a list', "import { Own } from './own.js';\n\nexport const createPublishers = () => [\n  new Own(),\n];\n"],
    [
      'a function',
      "import { Own } from './own.js';\n\nexport function createPublishers() {\n  const hosts = ['a', 'b'];\n  return [new Own(hosts)];\n}\n",
    ],
    ['an empty list', "import { Own } from './own.js';\n\nexport const createPublishers = () => [];\n"],
  ])('gets what it lacks, and keeps the rest: %s', (_, own) => {
    const added = withPublishers(own, ['kafkajs'], fresh) ?? '';
    expect(publishersIn(added)).toEqual(['kafkajs']);
    expect(added).toContain(
      "import { Own } from './own.js';\nimport { KafkajsPublisher } from './kafkajs-publisher.js';\nimport { setting } from './setting.js';\n",
    );
    for (const line of own.split('\n').filter((text) => /hosts =|import/.test(text))) expect(added).toContain(line);
    expect(withPublishers(added, ['kafkajs'], fresh)).toBe(added);
  });

  it("gets the application's providers with the clients of Nest", () => {
    expect(withPublishers(onlyPublishers(all, ['amqp']), ['nest'], fresh)).toMatch(
      /= \(find\) => \[\n {2}new AmqpPublisher\(setting\('AMQP_URL', '[^']+'\)\),\n {2}new NestPublisher\(find\),\n\];/,
    );
  });

  it('is left alone where there is no list to add to', () => {
    expect(withPublishers("import x from 'x';\nexport const createPublishers = x;\n", ['kafkajs'], fresh)).toBeNull();
  });
});

describe('how a relay reaches its brokers', () => {
  const signs = { routes: [], asked: [], present: [], packages: new Set<string>(), hasNest: true };
  const kafka = { type: 'order.placed', transport: 'kafka', destination: 'orders', address: 'topic' } as const;

  it.each([
    ['clients of Nest where nothing tells', {}, ['nest']],
    ['the installed client where there is no Nest', { hasNest: false, packages: new Set(['amqplib']) }, ['amqp']],
    [
      'the client that the service has',
      { routes: [kafka], packages: new Set(['@confluentinc/kafka-javascript']) },
      ['confluent'],
    ],
    ['the usual client where it has none', { routes: [kafka] }, ['kafkajs']],
    [
      'the client that the relay has',
      { routes: [kafka], present: ['confluent'], packages: new Set(['kafkajs']) },
      ['confluent'],
    ],
    ['what is asked for by the name of a client', { asked: ['@aws-sdk/client-sqs', 'kafkajs'] }, ['kafkajs', 'sqs']],
    [
      'what is asked for by the transport of a route',
      { asked: ['redis-stream'], packages: new Set(['redis']) },
      ['redis'],
    ],
    ['what is asked for besides the routes', { routes: [kafka], asked: ['http'] }, ['kafkajs', 'http']],
  ] as const)('is by %s', (_, given, expected) => {
    expect(chooseTransports({ ...signs, ...given })).toEqual(expected);
  });

  it('is not by a name that nobody knows', () => {
    expect(() => chooseTransports({ ...signs, asked: ['pigeon'] })).toThrow("'pigeon' is no transport of the relay");
  });
});
