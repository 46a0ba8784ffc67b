import type { ServiceConfig } from '../../core/config.js';
import { hasPackageFile, readPackageFile } from '../../workspace/package.js';

/** Text of a shipped template, relative to `templates/`. */
export function readTemplate(template: string): string {
  return readPackageFile(`templates/${template}`).replaceAll('\r\n', '\n');
}

/** Whether a template is shipped; relative to `templates/`. */
export function hasTemplate(template: string): boolean {
  return hasPackageFile(`templates/${template}`);
}

/** Names the variable that the service itself has the address of its database from: in one environment for several, another one leads to another database. */
export function withDatabaseVariable(text: string, { databaseUrlEnv }: Pick<ServiceConfig, 'databaseUrlEnv'>): string {
  return text.replaceAll(/\bDATABASE_URL\b/g, databaseUrlEnv);
}
