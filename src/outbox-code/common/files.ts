import type { ServiceConfig } from '../../core/config.js';
import { hasPackageFile, readPackageFile } from '../../workspace/package.js';
import { readShipped } from '../../workspace/shipped.js';

/** Returns the text of a shipped file. `outbox/<name>` may lie in the runtime; other paths are relative to `templates/`. */
export function readTemplate(template: string): string {
  return findNodeCode(template) ?? readPackageFile(`templates/${template}`).replaceAll('\r\n', '\n');
}

export function hasTemplate(template: string): boolean {
  return findNodeCode(template) !== null || hasPackageFile(`templates/${template}`);
}

function findNodeCode(template: string): string | null {
  return template.startsWith('outbox/') ? readShipped(template.slice('outbox/'.length)) : null;
}

/** Names the variable that the service itself has the address of its database from: in one environment for several, another one leads to another database. */
export function withDatabaseVariable(text: string, { databaseUrlEnv }: Pick<ServiceConfig, 'databaseUrlEnv'>): string {
  return text.replaceAll(/\bDATABASE_URL\b/g, databaseUrlEnv);
}
