import { execSync } from 'node:child_process';
import { appendFileSync, readFileSync, renameSync } from 'node:fs';
import path from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { outboxify } from '../cli/in-process.js';
import { createRepository, valueOf } from '../cli/repository.js';
import { temporaryProject } from '../project.js';
import { freshDatabase } from '../services/service.js';
import { loadDemo, type Context } from '../services/cli/shop-demo.js';

const demo = await loadDemo();
const [orders, payments, notifications] = await Promise.all([freshDatabase(), freshDatabase(), freshDatabase()]);
const urls: Record<string, string> = { orders: orders.url, payments: payments.url, notifications: notifications.url };
const urlOf = (service: string): string => urls[service] ?? '';

function readmeSequence(): string[] {
  const readme = readFileSync('docs/guide.md', 'utf8').replaceAll('\r\n', '\n');
  return /## The steps\n[^]*?```sh\n([^]*?)\n```/.exec(readme)?.[1]?.split('\n') ?? [];
}

test.skipIf(!orders.available)(
  "the guide's sequence runs word for word, and its five pull requests merge in two orders",
  { timeout: 600_000 },
  async () => {
    const directory = temporaryProject({});
    const app = demo.copyApp(directory);
    appendFileSync(path.join(app, '.gitignore'), '.packages/\n');
    const { env, git, calls } = createRepository(app);
    const variables = { ...env, ORDERS_DB: orders.url, PAYMENTS_DB: payments.url, MAIL_DB: notifications.url };
    // The shell reads each line. outboxify then runs in this process, which saves loading it twenty times.
    const shell = async (line: string): Promise<string> => {
      const script = `outboxify() { printf '%s\\0' "$@"; }\n${line}`;
      const printed = execSync(script, { cwd: app, env: variables, encoding: 'utf8', stdio: 'pipe' });
      if (!line.startsWith('outboxify ')) return printed;
      const { code, stdout, stderr } = await outboxify(printed.split('\0').slice(0, -1), { cwd: app, env: variables });
      expect(code, `${line}\n${stderr}${stdout}`).toBe(0);
      return stdout;
    };
    const broker = await demo.startBroker();
    const shop = demo.createShop({ app, urlOf, brokerUrl: broker.url });
    onTestFinished(async () => {
      await shop.stopAll();
      await broker.stop();
    });
    const outboxOf = (service: string): string => demo.outboxOf(app, service);
    const context: Context = { shop, urlOf, outboxOf, broker, cutOverAt: {}, isOutboxOnly: false };
    // Without the packages a rewrite skips its type check, which takes most of its time. Each deployment compiles.
    const move = (from: string, to: string): void =>
      [directory, app].forEach((folder) => renameSync(path.join(folder, from), path.join(folder, to)));
    const deployed = async (work: () => Promise<unknown>): Promise<void> => {
      move('.packages', 'node_modules');
      await demo.compile(app);
      await work();
      await shop.stopAll();
      move('node_modules', '.packages');
    };
    const deliverOneOrder = async (): Promise<void> => {
      await Promise.all([shop.startAll(), demo.startRelay(context, 'orders')]);
      await shop.placeOrder('ada@shop.example', 1000);
      for (const { url } of [payments, notifications])
        await expect
          .poll(() => demo.query(url, 'SELECT 1 FROM inbox WHERE duplicates > 0'), { timeout: 60_000 })
          .toHaveLength(1);
    };

    const mergeInTwoOrders = async (): Promise<void> => {
      const branches = calls().map((call) => `origin/${valueOf(call, '--head')}`);
      const [forwards, backwards] = [branches, branches.toReversed()].map((order) => {
        git('switch', '--detach', 'main');
        for (const branch of order) git('merge', '--no-edit', branch);
        return git('rev-parse', 'HEAD^{tree}');
      });
      expect(forwards).toBe(backwards);
      await shell('outboxify check');
      const { stdout } = await outboxify(['scan', '--format', 'json'], { cwd: app });
      const scan = JSON.parse(stdout) as { findings: { stage: string }[] };
      expect(scan.findings.filter(({ stage }) => stage === 'dual-publish')).toHaveLength(6);
      git('switch', 'main');
    };

    move('node_modules', '.packages');
    const lines = readmeSequence();
    for (const line of lines) {
      if (line.startsWith('outboxify relay')) await deployed(() => demo.migrate(app, urlOf));
      await shell(line);
      if (line.startsWith('outboxify relay')) await deployed(deliverOneOrder);
      expect(git('status', '--porcelain', '--branch'), line).toMatch(/^## main\S*(?: \[ahead \d+\])?$/);
      if (line.includes('--pr')) await mergeInTwoOrders();
    }
    const commits = git('log', '--format=%s').split('\n');
    expect(commits).toHaveLength(lines.filter((line) => line.includes('--commit')).length + 1);
    expect(commits[0]).toBe('outbox: outbox-only OrdersService.place (order.placed)');
    // The scopes among them share one commit that joins the pool.
    expect(calls().map((call) => valueOf(call, '--base'))).toEqual([
      'main',
      ...Array(5).fill('outboxify/prepare-dual-publish'),
    ]);
  },
);
