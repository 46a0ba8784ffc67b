import { platformOf } from '../adapters/orms.js';
import type { ServiceConfig } from '../core/config.js';
import type { TableRole } from '../sql/tables.js';
import type { Workspace } from '../workspace/workspace.js';
import { hasSymfonyCode } from './common/php-application.js';
import { hasTableCode } from './node/table-code.js';

/** Whether a service in either language has the generated code that uses a table. */
export function hasCodeOfTable(workspace: Workspace, service: ServiceConfig, role: TableRole): boolean {
  return (platformOf(service) === 'symfony' ? hasSymfonyCode : hasTableCode)(workspace, service, role);
}
