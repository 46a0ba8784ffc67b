import { spawnSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { readFileSync, symlinkSync } from 'node:fs';
import path from 'node:path';
import { beforeAll, describe, expect, it } from 'vitest';
import { installRuntime } from '../../../scripts/installed-runtime.mjs';
import { outboxify } from '../../cli/in-process.js';
import { temporaryProject } from '../../project.js';
import { repetitions } from '../../repetitions.js';
import { compile } from '../../outbox-code/problems.js';
import { service } from '../service.js';

const [mongodb, packages] = await Promise.all([service('mongodb'), service('mongoose-5')]);
const compilerOptions = {
  strict: true,
  target: 'ES2020',
  module: 'node16',
  skipLibCheck: true,
  types: ['node'],
  rootDir: 'src',
  outDir: 'dist',
};

describe.skipIf(!mongodb.available || !packages.available)('a TypeScript service on Mongoose 5', () => {
  const cwd = temporaryProject({
    'package.json': JSON.stringify({ name: 'orders', dependencies: { mongoose: '^5.13.0', typescript: '^5.9' } }),
    'tsconfig.json': JSON.stringify({ compilerOptions, include: ['src'] }),
    'src/db.ts': `import mongoose from 'mongoose';

export const Order = mongoose.model('Order', new mongoose.Schema({ _id: String, amount: Number, parent: { type: String, ref: 'Order' } }));

export async function connect(url: string, useUnifiedTopology: boolean): Promise<void> {
  await mongoose.connect(url, { useNewUrlParser: true, useUnifiedTopology });
}
`,
    'src/explicit.ts': "import { transaction } from './outbox';\n\nexport const inOne = transaction;\n",
    'test/run.cjs': readFileSync('test/services/mongodb/mongoose-5.cjs', 'utf8').replaceAll("'./dist", "'../dist"),
  });
  const node = (...args: string[]) =>
    spawnSync(process.execPath, ['--no-warnings', ...args], { cwd, encoding: 'utf8', timeout: 120_000 });

  beforeAll(async () => {
    symlinkSync(packages.url, path.join(cwd, 'node_modules'), 'junction');
    // That folder is shared, so the sources and the build each get the package beside them.
    for (const folder of ['src', 'dist']) installRuntime(path.join(cwd, folder));
    for (const line of [
      'init',
      'migration outbox --form captured --write',
      'migration inbox --write',
      'relay --transport http --with leader --write',
    ]) {
      const { code, stdout, stderr } = await outboxify(line.split(' '), { cwd });
      expect(code, stdout + stderr).toBe(0);
    }
  }, 300_000);

  // The other tests run what this one emits.
  it('compiles', () => {
    expect(() => compile(cwd)).not.toThrow();
  });

  it.each([false, ...repetitions(true)])(
    'keeps each query in its own scope or inbox (unified topology: %s)',
    (isUnified) => {
      const url = new URL(mongodb.url);
      url.pathname = `/orders_${randomBytes(4).toString('hex')}`;
      const { status, stderr } = node('test/run.cjs', url.href, String(isUnified));
      expect(status, stderr).toBe(0);
    },
  );
});
