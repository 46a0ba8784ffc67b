import { context, propagation } from '@opentelemetry/api';
import { onTestFinished } from 'vitest';
import { tenant, type Subject } from './judge.js';

/** Adds the active trace to headers, as a client's instrumentation does. */
export function withTrace(headers: object = {}): object {
  const traced = { ...headers };
  propagation.inject(context.active(), traced);
  return traced;
}

/** What a serializer with a schema makes of data. It needs the real Date and Decimal, and the request. */
export function encode(data): object {
  if (typeof data === 'string') return { text: data, tenant: tenant.getStore() };
  return { tenant: tenant.getStore(), ...data, takenAt: Number(data.takenAt), price: data.price.toFixed?.(1) };
}

export function throughNest(client): Omit<Subject, 'call' | 'receive'> {
  onTestFinished(() => client.close());
  return {
    client,
    bus: ['nest/bus', 'nestBus'],
    resender: ['nest/resend', 'nestResender'],
    publisher: ['nest/publisher', 'NestPublisher', () => client],
  };
}

/** The options of a client without and with this serializer. */
export function serializers(serialize: (...args) => unknown): [string, { serializer?: object }][] {
  return [
    ['its own', {}],
    ['a custom', { serializer: { serialize } }],
  ];
}
