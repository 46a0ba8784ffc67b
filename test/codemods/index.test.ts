import { readdirSync, readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { plannedProject } from '../rewrite/typescript/publish-kit.js';

const page = readFileSync('codemods/README.md', 'utf8');

it("the commands of the codemods' index turn each before into its after", async () => {
  const [handler, rewritten, subscriber, claimed] = page.match(/(?<=```js\n)[^]*?(?=^```)/gm);
  const db = "const db = require('knex')({ client: 'pg' });\nmodule.exports = { db };\n";
  const files = { 'src/db.js': db, 'src/orders.js': handler, 'src/receipts.js': subscriber };
  const { run, read } = await plannedProject(files, ['bullmq'], null);
  await run('migration', 'inbox', '--write');
  for (const command of page.match(/(?<=`outboxify )[^`]+--write/g))
    expect(await run(...command.split(' '))).toMatchObject({ outcome: 'written' });
  expect([read('src/orders.js'), read('src/receipts.js')]).toEqual([rewritten, claimed]);
});

it('the index links to every codemod', () => {
  expect(readdirSync('codemods').filter((name) => !page.includes(`(${name}/`))).toEqual(['README.md']);
});
