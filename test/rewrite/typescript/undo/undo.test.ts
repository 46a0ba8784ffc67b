import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { runRewrite } from '../../../../src/cli/rewrite/index.js';
import type { RewriteOptions } from '../../../../src/cli/options.js';
import { analysingOnce } from '../../../analyse-once.js';
import { parcelsProject } from '../../../cli/parcels-project.js';
import { openProject, readTree, root } from '../../../codemods/harness.js';

let folder: string;
let printed: string[];

const store = `import { Injectable } from '@nestjs/common';
import { InjectRepository } from '@nestjs/typeorm';
import { Repository } from 'typeorm';
import { Parcel } from './parcel.entity.js';

@Injectable()
export class ParcelStore {
  constructor(@InjectRepository(Parcel) private readonly parcels: Repository<Parcel>) {}

  async register(orderNumber: string): Promise<Parcel> {
    return this.parcels.save({ orderNumber, weight: 0 });
  }
}
`;

const service = (
  name: string,
  methods: readonly string[],
): string => `import { Inject, Injectable } from '@nestjs/common';
import { ClientProxy } from '@nestjs/microservices';
import { ParcelStore } from './parcel.store.js';

@Injectable()
export class ${name} {
  constructor(
    private readonly parcels: ParcelStore,
    @Inject('LOGISTICS') private readonly client: ClientProxy,
  ) {}
${methods
  .map(
    (method) => `
  async ${method}(orderNumber: string): Promise<void> {
    const parcel = await this.parcels.register(orderNumber);
    this.client.emit('parcel.registered', { parcelId: parcel.id });
  }
`,
  )
  .join('')}}
`;

async function start(files: Readonly<Record<string, string>>, withTypes: boolean): Promise<void> {
  folder = await parcelsProject();
  if (withTypes) symlinkSync(path.join(root, 'node_modules'), path.join(folder, 'node_modules'), 'junction');
  for (const [file, text] of Object.entries(files)) {
    mkdirSync(path.dirname(path.join(folder, file)), { recursive: true });
    writeFileSync(path.join(folder, file), text);
  }
}

beforeEach(() => {
  printed = [];
  vi.spyOn(process.stdout, 'write').mockImplementation((text) => (printed.push(String(text)), true));
  vi.spyOn(process.stderr, 'write').mockImplementation(() => true);
});

afterEach(() => {
  vi.restoreAllMocks();
});

async function run(handler: string, options: Partial<RewriteOptions> = {}): Promise<number> {
  printed = [];
  return analysingOnce(() =>
    runRewrite({
      cwd: folder,
      color: false,
      handler,
      to: 'dual-publish',
      write: true,
      format: 'json',
      ...options,
    }),
  );
}

const undo = (handler: string): Promise<number> => run(handler, { undo: true, to: undefined });
const read = (file: string): string => readFileSync(path.join(folder, file), 'utf8');
const storing = (): string[] =>
  openProject(folder)
    .analysis.result.findings.filter(({ stage }) => stage === 'dual-publish')
    .map(({ handler }) => handler.name)
    .sort();
const tree = (): object =>
  Object.fromEntries([...readTree(folder)].filter(([file]) => !file.startsWith('node_modules')));

describe.each([
  ['with types', true],
  ['without types', false],
])('undo of one of several rewrites, %s', (_, withTypes) => {
  it.each([
    ['open', 'close', 'clean'],
    ...(withTypes
      ? []
      : [
          ['close', 'open', 'clean'],
          ['clean', 'open', 'close'],
        ]),
  ])('takes back %s, %s and %s of one class, and leaves the others at their stage', async (...order) => {
    await start(
      { 'src/parcel.store.ts': store, 'src/desk.service.ts': service('DeskService', ['open', 'close', 'clean']) },
      withTypes,
    );
    const before = tree();
    for (const method of ['open', 'close', 'clean']) expect(await run(`DeskService.${method}`)).toBe(0);
    for (const [index, method] of order.entries()) {
      expect(await undo(`DeskService.${method}`), printed.join('')).toBe(0);
      expect(storing()).toEqual(
        order
          .slice(index + 1)
          .map((each) => `DeskService.${each}`)
          .sort(),
      );
    }
    expect(tree()).toEqual(before);
  });

  it('leaves the parameter of a helper to which a handler of another file hands its transaction', async () => {
    await start(
      {
        'src/parcel.store.ts': store,
        'src/desk.service.ts': service('DeskService', ['open']),
        'src/gate.service.ts': service('GateService', ['enter']).replaceAll('parcel.registered', 'parcel.entered'),
      },
      withTypes,
    );
    const before = tree();
    expect(await run('DeskService.open')).toBe(0);
    expect(await run('GateService.enter')).toBe(0);
    const helper = read('src/parcel.store.ts');
    expect(await undo('DeskService.open')).toBe(0);
    expect(printed.join('')).toContain('stay in src/parcel.store.ts');
    expect(read('src/parcel.store.ts')).toBe(helper);
    expect(read('src/desk.service.ts')).toBe(service('DeskService', ['open']));
    expect(await undo('GateService.enter')).toBe(0);
    expect(tree()).toEqual(before);
  });
});

it('refuses where the lines of the rewrite were edited', async () => {
  await start({}, false);
  await run('ParcelsService.pack');
  const file = 'src/parcels.service.ts';
  writeFileSync(path.join(folder, file), read(file).replace('parcelId: parcel.id', 'boxId: parcel.id'));
  await expect(undo('ParcelsService.pack')).rejects.toMatchObject({ code: 'changed-since', file });
});

describe('undo of a shared route', () => {
  it('leaves it while another handler stores the event', async () => {
    const direct = (name: string): string =>
      service(name, ['open'])
        .replace(
          "import { ParcelStore } from './parcel.store.js';",
          "import { InjectRepository } from '@nestjs/typeorm';\nimport { Repository } from 'typeorm';\nimport { Parcel } from './parcel.entity.js';",
        )
        .replace(
          'private readonly parcels: ParcelStore',
          '@InjectRepository(Parcel) private readonly parcels: Repository<Parcel>',
        )
        .replace('register(orderNumber)', 'save({ orderNumber, weight: 0 })');
    await start({ 'src/desk.service.ts': direct('DeskService'), 'src/gate.service.ts': direct('GateService') }, false);
    await run('DeskService.open');
    await run('GateService.open');
    expect(await undo('DeskService.open')).toBe(0);
    expect(read('src/outbox/routes/parcel-registered.ts')).toContain("'parcel.registered'");
    expect(read('src/outbox/index.ts')).toContain('parcelRegisteredRoute');
    expect(await undo('GateService.open')).toBe(0);
    expect(JSON.stringify(tree())).not.toContain('parcelRegisteredRoute');
    expect(readFileSync(path.join(folder, 'src/desk.service.ts'), 'utf8')).toBe(direct('DeskService'));
  });

  it('goes through where the rewrites have nothing in common but the module that exports their routes', async () => {
    await start({ 'src/parcel.store.ts': store, 'src/desk.service.ts': service('DeskService', ['open']) }, false);
    const before = tree();
    await run('DeskService.open');
    await run('ParcelsService.pack');
    expect(await undo('ParcelsService.pack')).toBe(0);
    await run('ParcelsService.pack');
    expect(await undo('DeskService.open')).toBe(0);
    expect(await undo('ParcelsService.pack')).toBe(0);
    expect(tree()).toEqual(before);
  });
});

describe('undo beside services that have files of the same names', () => {
  it('type-checks nothing under the tsconfig of another service', async () => {
    const tsconfig =
      '{ "compilerOptions": { "rootDir": "src", "module": "NodeNext", "target": "ES2022", "strict": true, "experimentalDecorators": true, "strictPropertyInitialization": false, "skipLibCheck": true, "types": ["node"] } }';
    const relay = (name: string): Record<string, string> => ({
      [`${name}/tsconfig.json`]: tsconfig,
      [`${name}/src/outbox/routes.ts`]: 'export const routes = {};\n',
      [`${name}/src/outbox/relay/publishers.ts`]: "export const publishers = ['nest', 'amqp'];\n",
      [`${name}/src/outbox/relay/relay.ts`]:
        "import { routes } from '../routes.js';\nimport { publishers } from './publishers.js';\n\nexport const relay = { routes, publishers };\n",
    });
    await start(
      {
        'tsconfig.json': tsconfig,
        'src/parcel.store.ts': store,
        'src/desk.service.ts': service('DeskService', ['open']),
        ...relay('gate'),
        ...relay('yard'),
      },
      true,
    );
    const before = tree();
    expect(await run('DeskService.open')).toBe(0);
    expect(await undo('DeskService.open')).toBe(0);
    expect(tree()).toEqual(before);
  });
});

describe('undo of handlers that are called alike', () => {
  it('keeps a record for each, asks which one is meant, and takes the right one back', async () => {
    const second = service('DeskService', ['open'])
      .replaceAll('parcel.registered', 'parcel.entered')
      .replace('./parcel.store.js', '../parcel.store.js');
    await start(
      {
        'src/parcel.store.ts': store,
        'src/desk.service.ts': service('DeskService', ['open']),
        'src/gate/desk.service.ts': second,
      },
      false,
    );
    const before = tree();
    expect(await run('src/desk.service.ts#DeskService.open')).toBe(0);
    const one = tree();
    expect(await run('src/gate/desk.service.ts#DeskService.open')).toBe(0);
    await expect(undo('DeskService.open')).rejects.toMatchObject({
      code: 'ambiguous-rewrite',
      hint: "Name one as 'src/desk.service.ts#DeskService.open'.",
    });
    expect(await undo('src/gate/desk.service.ts#DeskService.open')).toBe(0);
    expect(tree()).toEqual(one);
    expect(await undo('open')).toBe(0);
    expect(tree()).toEqual(before);
  });

  it('suggests the nearest name when there is no such rewrite', async () => {
    await start({}, false);
    expect(await run('ParcelsService.pack')).toBe(0);
    await expect(undo('ParcelService.pack')).rejects.toMatchObject({
      code: 'nothing-to-undo',
      hint: expect.stringContaining("Did you mean 'ParcelsService.pack'?") as string,
    });
  });
});
