import { expect, it } from 'vitest';
import { analyse } from '../../src/analysis/analyse.js';
import { defaultConfig } from '../../src/workspace/config.js';
import { memoryWorkspace } from '../../src/workspace/workspace.js';

it('leads to a write by the shortest of the ways that begin with the same call', () => {
  const source = `import type { Channel } from 'amqplib';
import { Repository } from 'typeorm';
export class Larder {
  constructor(private readonly jars: Repository<{ id: string }>, private readonly channel: Channel) {}
  async fill(id: string): Promise<void> {
    await this.stock(id);
    this.channel.publish('larder', 'jar.filled', Buffer.from(id));
  }
  private async stock(id: string): Promise<void> {
    await this.carefully(id);
    await this.keep(id);
  }
  private async carefully(id: string): Promise<void> {
    await this.keep(id);
  }
  private async keep(id: string): Promise<void> {
    await this.jars.save({ id });
  }
}
`;
  const { result } = analyse(
    memoryWorkspace({ 'package.json': '{ "name": "larder" }', 'src/larder.ts': source }),
    defaultConfig,
  );
  expect(
    result.findings.map(({ handler, writes }) => [
      handler.name,
      writes.map(({ path }) => path.map((step) => step.line)),
    ]),
  ).toEqual([['Larder.fill', [[6, 11]]]]);
});

it('loses in the witness what the class publishes whose write it follows', () => {
  const source = `import type { Channel } from 'amqplib';
import { Repository } from 'typeorm';
abstract class Shelf {
  constructor(protected readonly jars: Repository<object>, protected readonly channel: Channel) {}
  abstract readonly topic: string;
  protected abstract keep(): Promise<void>;
  async fill(): Promise<void> {
    await this.keep();
    this.channel.publish('larder', this.topic, Buffer.from(''));
  }
}
export class Upper extends Shelf {
  topic = 'upper.filled';
  protected async keep(): Promise<void> { await this.jars.insert({}); }
}
export class Lower extends Shelf {
  topic = 'lower.filled';
  protected async keep(): Promise<void> { await this.jars.update(1, {}); }
}
`;
  const { result } = analyse(
    memoryWorkspace({ 'package.json': '{ "name": "larder" }', 'src/larder.ts': source }),
    defaultConfig,
  );
  const [witness = []] = result.findings.map((finding) => finding.witness.map(({ text }) => text));
  const [called, lost] = [witness[1], witness.find((text) => text.startsWith('a crash'))];
  expect(lost).toContain(called?.includes('Upper') === true ? 'upper.filled' : 'lower.filled');
  expect(result.findings).toHaveLength(1);
});

it.each([
  'const traced = { ...jars };\nfor (const name of Object.keys(jars)) traced[name] = trace(jars[name]);',
  'const own = {};\nfor (const name of Object.keys(jars)) own[name] = trace(jars[name]);\nconst traced = { ...jars, ...own };',
])('keeps the id of a finding when each method is replaced by a wrapper: %s', (wrapping) => {
  const idsWith = (code: string) => {
    const source = `const pool = new (require('pg').Pool)();
const redis = new (require('ioredis'))();
const jars = { save: () => pool.query('DELETE FROM jars'), tell: () => redis.publish('emptied', '') };
const trace = (fn) => (...args) => fn(...args);
${code}
exports.empty = async () => {
  await traced.save();
  await traced.tell();
};`;
    return analyse(memoryWorkspace({ 'jars.js': source }), defaultConfig).result.findings.map(({ id }) => id);
  };
  expect(idsWith(wrapping)).toEqual([idsWith('const traced = jars;')[0] ?? 'none']);
});
