import { Counter, register } from 'prom-client';

/** Counts what the inbox turned away. A consumer is there from its first message on: that it has no duplicates says something, too. */
export function countDelivery(consumer: string, isFirst: boolean): void {
  const name = 'inbox_duplicates_total';
  const counter =
    register.getSingleMetric(name) ??
    new Counter({ name, help: 'Copies of messages that the inbox turned away.', labelNames: ['consumer'] });
  (counter as InstanceType<typeof Counter>).inc({ consumer }, isFirst ? 0 : 1);
}
