import { expect, test } from 'vitest';
import { outboxify } from '../cli/in-process.js';
import { temporaryProject } from '../project.js';

const dependencies = { '@nestjs/common': '11', '@nestjs/microservices': '11', knex: '3', pg: '8' };
const files = {
  'package.json': JSON.stringify({ name: 'desk', workspaces: ['packages/*'], dependencies }),
  'tsconfig.json': '{ "compilerOptions": { "experimentalDecorators": true } }',
  'packages/sdk/package.json': '{ "name": "sdk" }',
  'packages/sdk/tsconfig.json': '{}',
  'src/main.ts': 'app.connectMicroservice({ transport: Transport.KAFKA });',
  'src/health.ts': "indicator.pingCheck('cache', { transport: Transport.REDIS });",
  'src/db.ts': "import knex from 'knex';\nexport const db = knex({ client: 'pg' });\n",
  'src/middleware.ts':
    "import { db } from './db';\nexport async function begin(req, res, next) { req.db = await db.transaction(); next(); }",
  'src/visits.ts': `import { Controller, Inject } from '@nestjs/common';
import { ClientKafka, EventPattern } from '@nestjs/microservices';
import { db } from './db';

@Controller()
export class Visits {
  constructor(@Inject('KAFKA') private readonly client: ClientKafka) {}

  async add(req) {
    await (req.db ?? db)('visits').insert({ id: 1 });
    this.client.emit('visited', { id: 1 });
  }

  @EventPattern('visited')
  async greet(event: { id: number }) {
    await fetch(process.env.GREETER + event.id);
  }
}
`,
};

test('a root service beside a package, with a health check and a transaction on the request, is told the truth', async () => {
  const cwd = temporaryProject(files);
  const run = async (command: string) => {
    const { stdout, stderr } = await outboxify(command.split(' '), { cwd });
    return (stdout + stderr).replace(/\s+/g, ' ');
  };
  const { stdout } = await outboxify(['init', '--format', 'json'], { cwd });
  expect(JSON.parse(stdout).config.services.map(({ root }) => root)).toEqual(['.']);
  for (const table of ['outbox', 'inbox']) await run(`migration ${table} --write`);
  const outputs = [await run('scan'), await run('rewrite Visits.add --to dual-publish --write')];
  for (const output of outputs)
    expect(output).toContain("'src/middleware.ts' appears to run requests in a transaction");
  expect(outputs[1]).not.toContain("gains the field 'eventId'");
  expect(await run('inbox Visits.greet --write')).toContain('modified src/visits.ts');
});
