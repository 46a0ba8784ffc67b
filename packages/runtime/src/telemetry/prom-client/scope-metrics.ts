import { Counter, register } from 'prom-client';

export function addToCounter(
  name: string,
  help: string,
  labels: Readonly<Record<string, string>>,
  amount: number,
): void {
  const counter = register.getSingleMetric(name) ?? new Counter({ name, help, labelNames: Object.keys(labels) });
  (counter as InstanceType<typeof Counter>).inc(labels, amount);
}
