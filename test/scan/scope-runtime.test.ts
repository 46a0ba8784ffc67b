import { expect, test } from 'vitest';
import { outboxify } from '../cli/in-process.js';
import { orderProject } from '../cli/project.js';
import { temporaryProject } from '../project.js';

const { 'src/order.service.ts': handler, ...rest } = orderProject;

test.each([
  { file: 'scope.ts', beside: {} },
  { file: 'orders.ts', beside: { 'src/outbox/enlist.ts': 'export function enlist() {}\n' } },
])("a handler of the project's own in the outbox folder is scanned: $file", async ({ file, beside }) => {
  const cwd = temporaryProject({ ...rest, ...beside, [`src/outbox/${file}`]: handler.replaceAll("'./", "'../") });

  const { stdout } = await outboxify(['scan', '--format', 'json'], { cwd });

  expect(JSON.parse(stdout).findings).toMatchObject([{ handler: { name: 'OrderService.place' } }]);
});
