import type { ServiceConfig } from '../../core/config.js';
import { hasPackageFile, readPackageFile } from '../../workspace/package.js';
import { findShipped } from '../../workspace/shipped.js';

/** Returns the text of a shipped file. `outbox/<name>` may lie in the runtime; other paths are relative to `templates/`. */
export function readTemplate(template: string): string {
  return readPackageFile(locate(template)).replaceAll('\r\n', '\n');
}

export function hasTemplate(template: string): boolean {
  return hasPackageFile(locate(template));
}

function locate(template: string): string {
  return (
    (template.startsWith('outbox/') ? findShipped(template.slice('outbox/'.length)) : null) ?? `templates/${template}`
  );
}

/** Names the variable that the service itself has the address of its database from: in one environment for several, another one leads to another database. */
export function withDatabaseVariable(text: string, { databaseUrlEnv }: Pick<ServiceConfig, 'databaseUrlEnv'>): string {
  return text.replaceAll(/\bDATABASE_URL\b/g, databaseUrlEnv);
}
