import { execFileSync } from 'node:child_process';
import { symlinkSync } from 'node:fs';
import path from 'node:path';
import { expect, it } from 'vitest';
import { defaultCodeStyle } from '../../../src/outbox-code/node/code-style.js';
import { renderSettings } from '../../../src/outbox-code/node/settings.js';
import { defaultTables } from '../../../src/sql/tables.js';
import { service } from '../../outbox-code/render.js';
import { temporaryProject } from '../../project.js';

const main = `import './runtime-settings';
import { Logger } from '@nestjs/common';
import pino from 'pino';
import winston from 'winston';
import { log, setLogger } from '@outboxify/runtime/logger';
import { jsonLog } from '@outboxify/runtime/relay/log';

const loggers = {
  pino: pino(pino.destination({ sync: true })),
  winston: winston.createLogger({ transports: [new winston.transports.Console()] }),
  nest: new Logger('Outbox'),
};
const name = process.argv[2] as keyof typeof loggers;
setLogger(loggers[name]);
log.warn('one');
log.error('two', new Error('why'));
jsonLog('info', 'three');
`;

it("the loggers of pino, winston and Nest fit the runtime's, in types and at run time", () => {
  const cwd = temporaryProject({
    'package.json': '{}',
    'source/main.ts': main,
    'source/runtime-settings.ts': renderSettings(service, defaultTables, defaultCodeStyle),
  });
  symlinkSync(path.resolve('node_modules'), path.join(cwd, 'node_modules'), 'junction');
  const run = (command: string): string =>
    execFileSync('sh', ['-c', `"$0" ${command} 2>&1`, process.execPath], {
      cwd,
      encoding: 'utf8',
      env: { NO_COLOR: '1' },
    });
  const flags = '--strict --skipLibCheck --esModuleInterop --module commonjs --target es2020 --types node';
  expect(run(`node_modules/typescript/bin/tsc ${flags} source/main.ts`)).toBe('');
  for (const [name, ...levels] of [
    ['pino', '"level":40', '"level":50', '"level":30'],
    ['winston', '"warn"', '"error"', '"info"'],
    ['nest', 'WARN', 'ERROR', 'LOG'],
  ]) {
    const texts = ['outbox: one', 'outbox: two why', 'outbox: .*outbox-relay.three'];
    expect(run(`source/main.js ${name}`).trim().split('\n')).toEqual(
      texts.map((text, at) => expect.stringMatching(`${levels[at]}.*${text}`)),
    );
  }
});
