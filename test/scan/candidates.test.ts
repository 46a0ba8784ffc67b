import { describe, expect, it } from 'vitest';
import { analyse } from '../../src/analysis/analyse.js';
import type { ScanResult } from '../../src/core/report.js';
import { defaultConfig } from '../../src/workspace/config.js';
import { memoryWorkspace } from '../../src/workspace/workspace.js';

const manifest = (name: string, ...dependencies: string[]): string =>
  JSON.stringify({ name, dependencies: Object.fromEntries(dependencies.map((each) => [each, '*'])) });

/** A handler that is given all that it uses: it imports nothing that stores or publishes. */
const ferry = `export class Ferry {
  constructor(private readonly berths: Berths, private readonly pier: Pier) {}
  async moor(id: string) {
    await this.berths.keep(id);
    await this.pier.tell(id);
  }
}
export interface Berths { keep(id: string): Promise<void> }
export interface Pier { tell(id: string): Promise<void> }
`;
const berths = `import { Pool } from 'pg';
const pool = new Pool();
export class SqlBerths { async keep(id: string) { await pool.query('INSERT INTO berths (id) VALUES ($1)', [id]); } }
`;
const pier = `import { Kafka } from 'kafkajs';
const producer = new Kafka({ brokers: [] }).producer();
export class KafkaPier { async tell(id: string) { await producer.send({ topic: 'ferry.moored', messages: [{ key: id, value: id }] }); } }
`;
const wiring = (from: string): string => `import { Ferry } from '${from}';
import { SqlBerths } from './berths';
import { KafkaPier } from './pier';
export const ferry = new Ferry(new SqlBerths(), new KafkaPier());
`;
const page = `export function Page() { return fetch('/ferries').then((answer) => answer.json()); }
`;

function scan(files: Readonly<Record<string, string>>, config = defaultConfig): ScanResult {
  return analyse(memoryWorkspace(files), config).result;
}

const handlers = (result: ScanResult): string[] => result.findings.map((finding) => finding.handler.name);

describe('what is read', () => {
  const service = (folder: string) => ({
    [`${folder}/berths.ts`]: berths,
    [`${folder}/pier.ts`]: pier,
    [`${folder}/ferry.ts`]: ferry,
    [`${folder}/main.ts`]: wiring('./ferry'),
  });

  it('takes `docs` among the sources for a part of the service', () => {
    expect(handlers(analyse(memoryWorkspace(service('docs'), '/harbour/src'), defaultConfig).result)).toEqual([
      'Ferry.moor',
    ]);
  });

  it('names an import whose path the compiler is told of, and that is not there', () => {
    const paths = { '@harbour/*': ['linked/*'], '*': ['types/*'], pg: ['node_modules/pg'] };
    const result = scan({
      'tsconfig.json': JSON.stringify({ compilerOptions: { paths } }),
      ...service('src'),
      'src/main.ts': wiring('@harbour/ferry'),
    });
    expect(result.unread.map(({ specifier }) => specifier)).toEqual(['@harbour/ferry']);
  });

  it('leaves out pages that have only the widgets and the HTTP client of a framework that stores', () => {
    const result = scan({
      'api/package.json': manifest('api', 'pg', 'kafkajs'),
      ...service('api'),
      'shop/package.json': manifest('shop', 'react-dom', '@medusajs/ui', '@medusajs/js-sdk'),
      'shop/page.tsx': page,
    });
    expect(result.stats.parsed).toBe(4);
  });

  it('leaves out a package that nothing stores or publishes in, nor in what it imports', () => {
    const result = scan({
      'package.json': manifest('harbour'),
      'apps/api/package.json': manifest('@harbour/api', 'pg', 'kafkajs'),
      'apps/api/src/berths.ts': berths,
      'apps/api/src/pier.ts': pier,
      'apps/api/src/ferry.ts': ferry,
      'apps/api/src/main.ts': wiring('./ferry'),
      'apps/web/package.json': manifest('@harbour/web', 'react', '@harbour/names'),
      'apps/web/src/page.tsx': `import { title } from '@harbour/names';\n${page}`,
      'apps/web/src/broken.ts': 'export class {{{',
      'libs/names/package.json': manifest('@harbour/names'),
      'libs/names/index.ts': "export const title = 'Harbour';\n",
    });
    expect(result.stats).toMatchObject({ files: 11, parsed: 4 });
    expect(result.skipped).toEqual([]);
    expect(handlers(result)).toEqual(['Ferry.moor']);
  });

  it('leaves out a front end that takes names from a service, and asks it by a client for requests', () => {
    const result = scan({
      'package.json': manifest('harbour', 'pg', 'kafkajs'),
      'src/berths.ts': berths,
      'src/pier.ts': pier,
      'src/ferry.ts': ferry,
      'src/main.ts': wiring('./ferry'),
      'src/title.ts': "export const title = 'Harbour';\n",
      'frontend/package.json': manifest('@harbour/frontend', 'react-dom', 'axios'),
      'frontend/src/page.tsx':
        "import axios from 'axios';\nimport { title } from '../../src/title';\nexport const load = () => axios.get(`/${title}`);\n",
      'site/package.json': manifest('@harbour/site', 'react-dom', 'next'),
      'site/app/page.tsx': "import { title } from '../../src/title';\nexport default () => title;\n",
    });
    expect(result.stats).toMatchObject({ files: 10, parsed: 6 });
    expect(handlers(result)).toEqual(['Ferry.moor']);
  });

  it('leaves out a front end that has its library built in, and not one that serves requests as well', () => {
    const drawn =
      "import { createRoot } from 'react-dom/client';\nimport { title } from '../src/title';\ncreateRoot(document.body).render(title);\n";
    const files = {
      'package.json': manifest('harbour', 'pg'),
      'src/berths.ts': berths,
      'src/title.ts': "export const title = 'Harbour';\n",
      'frontend/package.json': manifest('@harbour/frontend'),
      'frontend/page.tsx': drawn,
    };
    expect(scan(files).stats.parsed).toBe(2);
    expect(
      scan({ ...files, 'frontend/server.ts': "import express from 'express';\nexpress().listen(80);\n" }).stats.parsed,
    ).toBe(4);
  });

  it('reads a package that imports one that stores or publishes, and what that one imports', () => {
    const result = scan({
      'package.json': manifest('harbour'),
      'libs/quay/package.json': manifest('@harbour/quay'),
      'libs/quay/index.ts': "export * from './berths';\nexport * from './pier';\n",
      'libs/quay/berths.ts': berths,
      'libs/quay/pier.ts': pier,
      'libs/domain/package.json': manifest('@harbour/domain'),
      'libs/domain/index.ts': ferry,
      'apps/api/package.json': manifest('@harbour/api'),
      'apps/api/src/main.ts':
        "import { Ferry } from '@harbour/domain';\nimport { SqlBerths, KafkaPier } from '@harbour/quay';\nexport const ferry = new Ferry(new SqlBerths(), new KafkaPier());\n",
    });
    expect(result.stats.parsed).toBe(5);
    expect(handlers(result)).toEqual(['Ferry.moor']);
  });

  it('reads all of a package whose manifest names a database, though no file imports what it is wired with', () => {
    const { stats } = scan({
      'package.json': manifest('harbour', 'awilix', '@prisma/client'),
      'src/main.js':
        "const { createContainer } = require('awilix');\ncreateContainer().loadModules(['src/parts/*.js']);\n",
      'src/parts/ferry.js':
        'module.exports = ({ prisma, bus }) => ({ moor: async (id) => { await prisma.berth.create({ data: { id } }); } });\n',
    });
    expect(stats.parsed).toBe(2);
  });

  it('counts an import of any form', () => {
    for (const line of [
      "import 'pg';",
      "import { Pool } from 'pg';",
      "export * from 'pg';",
      "const { Pool } = require('pg');",
      "const pg = await import('pg');",
      "import pg = require('pg');",
      "import type {\n  Pool,\n} from 'pg';",
    ]) {
      expect(scan({ 'src/a.ts': `${line}\n`, 'src/b.ts': page }).stats.parsed, line).toBe(2);
    }
  });

  it('counts a client that says nothing by itself of what a service does', () => {
    const files = {
      'api/package.json': manifest('api'),
      'api/a.ts': "import Redis from 'ioredis';\nexport const redis = new Redis();\n",
      'web/package.json': manifest('web'),
      'web/b.ts': page,
    };
    expect(scan(files).stats.parsed).toBe(1);
  });

  it('reads a database that no adapter knows, to say so', () => {
    const { stacks } = scan({
      'package.json': manifest('harbour'),
      'src/a.ts': "import Waterline from 'waterline';\nexport const line = Waterline;\n",
    });
    expect(stacks.unsupported.map(({ title }) => title)).toEqual(['Waterline']);
  });

  it('reads a plug-in, which is given all that it uses', () => {
    expect(
      scan({
        'package.json': manifest('plugin'),
        'src/a.js': 'export const tell = (context) => context.bus.emit("a");\n',
      }).stats.parsed,
    ).toBe(1);
  });

  it('reads everything where the configuration names functions that write or publish', () => {
    const files = {
      'api/package.json': manifest('api', 'pg'),
      'api/a.ts': 'export const a = 1;\n',
      'web/package.json': manifest('web'),
      'web/b.ts': "import { publish } from '@harbour/bus';\nexport const tell = (id: string) => publish(id);\n",
    };
    expect(scan(files).stats.parsed).toBe(1);
    expect(
      scan(files, { ...defaultConfig, publishers: [{ module: '@harbour/bus', export: 'publish' }] }).stats.parsed,
    ).toBe(2);
  });
});
