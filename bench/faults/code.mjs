// The generated code of a service for each database and broker, compiled as it is written into a repository, beside the runtime's package.
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import ts from 'typescript';
import { defaultTables } from '../../dist/src/sql/tables.js';
import { renderWithImports } from '../../dist/src/outbox-code/node/place.js';
import { renderRelayFiles } from '../../dist/src/outbox-code/node/relay-files.js';
import { installInRepository, installRuntime } from '../../scripts/installed-runtime.mjs';
import { brokers } from './brokers.mjs';

const drivers = { postgresql: 'pg', mariadb: 'mysql2' };
const style = { importExtension: '', quotes: 'single' };

await installInRepository();

export function buildCode() {
  const cache = path.resolve(import.meta.dirname, '../../node_modules/.cache');
  mkdirSync(cache, { recursive: true });
  const root = mkdtempSync(path.join(cache, 'outboxify-bench-'));
  const folder = (database, broker) => path.join(root, `${database}-${broker}`);
  for (const database of Object.keys(drivers)) for (const broker of Object.keys(brokers)) write(folder(database, broker), database, brokers[broker].relay);
  return { folder, remove: () => rmSync(root, { recursive: true, force: true }) };
}

function write(folder, database, { transport, route }) {
  const service = { name: 'orders', root: '.', orm: drivers[database], buses: [], database, migrations: null, outbox: 'outbox', databaseUrlEnv: 'DATABASE_URL' };
  const relay = renderRelayFiles(service, defaultTables, { style, transports: [transport], appModule: null });
  const routes = `export const routes = { 'order.placed': ${route} };`;
  const captured = "export const capturedRoutes = [{ type: 'order.captured', transport: 'amqp', destinations: [process.env.EXCHANGE] }];";
  const texts = { 'outbox/routes.ts': routes, ...(transport === 'amqp' && { 'outbox/relay/captured-routes.ts': captured }) };
  installRuntime(folder);
  for (const { file, content } of [...renderWithImports({ service, tables: defaultTables, style }, ['routes.ts']), ...relay]) {
    const target = path.join(folder, path.relative('outbox', file).replace(/\.ts$/, '.js'));
    const compilerOptions = { module: ts.ModuleKind.CommonJS, target: ts.ScriptTarget.ES2022, esModuleInterop: true };
    mkdirSync(path.dirname(target), { recursive: true });
    writeFileSync(target, ts.transpileModule(texts[file] ?? content, { compilerOptions }).outputText);
  }
}
