import { metrics } from '@opentelemetry/api';
import type { Counter } from '@opentelemetry/api';

const counters = new Map<string, Counter>();

export function addToCounter(
  name: string,
  help: string,
  labels: Readonly<Record<string, string>>,
  amount: number,
): void {
  const counter = counters.get(name) ?? metrics.getMeter('outbox').createCounter(name, { description: help });
  counters.set(name, counter);
  counter.add(amount, labels);
}
