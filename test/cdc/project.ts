import { readFileSync } from 'node:fs';
import path from 'node:path';
import { vi } from 'vitest';
import { runRelay } from '../../src/cli/relay/index.js';
import type { RelayOptions } from '../../src/cli/options.js';
import { temporaryProject } from '../project.js';

/** A project of one service whose events go to Kafka: one to the topic of its name, and one to another. */
export function kafkaProject(name: string, driver: string, tables = {}): string {
  return temporaryProject({
    'package.json': JSON.stringify({
      name: `@acme/${name}`,
      dependencies: { typeorm: '^0.3.27', [driver]: '*', '@nestjs/microservices': '^11', kafkajs: '^2' },
    }),
    'outboxify.json': JSON.stringify({ schemaVersion: 1, tables }),
    'src/outbox/routes.ts': `export const routes = {
  '${name}.placed': { transport: 'nest', client: 'KAFKA', pattern: '${name}.placed' },
  '${name}.cancelled': { transport: 'nest', client: 'KAFKA', pattern: '${name}-cancellations' },
} satisfies Record<string, object>;
`,
  });
}

/** Runs `outboxify relay --cdc debezium --write`; answers how to read what it wrote. */
export async function writeConnector(
  cwd: string,
  options: Partial<RelayOptions> = {},
): Promise<(name: string) => string> {
  const output = vi.spyOn(process.stdout, 'write').mockReturnValue(true);
  try {
    if ((await runRelay({ cwd, color: false, quiet: true, cdc: 'debezium', write: true, ...options })) !== 0)
      throw new Error(`it is refused: ${output.mock.calls.join('')}`);
  } finally {
    output.mockRestore();
  }
  return (name) => readFileSync(path.join(cwd, 'deploy', `outbox-connector.${name}`), 'utf8');
}
