import { describe, expect, it } from 'vitest';
import { readTemplate } from '../../src/outbox-code/common/files.js';
import { onlyRouteTypes, withRouteTypes } from '../../src/outbox-code/older-layouts/route-types.js';

const routes = readTemplate('older-layouts/routes.ts');

describe('the types of routes', () => {
  it('are those that a rewrite records, and what is asked for, with what it needs', () => {
    expect([...onlyRouteTypes(routes, []).matchAll(/transport: '([\w-]+)'/g)].map(([, name]) => name)).toEqual([
      'nest',
      'amqp',
      'amqp',
      'unresolved',
    ]);
    const withKafka = onlyRouteTypes(routes, ['kafka']);
    expect(withKafka).toMatch(/transport: 'kafka'[^]*type MessageKey[^]*type TextFields/);
    expect(withKafka).not.toMatch(/JobOptions|'sqs'/);
  });

  it('are added to a routes.ts as it stands, once', () => {
    const own = onlyRouteTypes(routes, []).replace(
      'routes = {}',
      "routes = { 'order.placed': { transport: 'amqp', queue: 'placed' } }",
    );
    const added = withRouteTypes(own, ['kafka', 'bullmq'], routes);
    expect(added.replace("routes = { 'order.placed': { transport: 'amqp', queue: 'placed' } }", 'routes = {}')).toBe(
      withRouteTypes(onlyRouteTypes(routes, []), ['kafka', 'bullmq'], routes),
    );
    expect([...added.matchAll(/transport: '([\w-]+)';/g)].map(([, name]) => name)).toEqual([
      'nest',
      'amqp',
      'amqp',
      'kafka',
      'bullmq',
      'unresolved',
    ]);
    expect(added.match(/interface JobOptions|type TextFields/g)).toHaveLength(2);
    expect(withRouteTypes(added, ['kafka', 'bullmq'], routes)).toBe(added);
  });

  it("leave a Route of the service's own alone", () => {
    const own = 'export type Route = object;\nexport const routes = {};\n';
    expect(withRouteTypes(own, ['kafka'], routes)).toBe(own);
  });
});
