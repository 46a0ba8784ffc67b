import { platformOf } from '../../adapters/orms.js';
import type { ServiceConfig } from '../../core/config.js';
import type { NewFile } from '../../core/outcome.js';
import { findBrokerVariables } from '../../outbox-code/node/broker-variables.js';
import { readRouteFiles } from '../../outbox-code/node/captured-routes.js';
import { codeStyleOf } from '../../outbox-code/node/code-style.js';
import { renderDeploymentFiles } from '../../outbox-code/node/deployment.js';
import { extensionOf } from '../../outbox-code/common/language.js';
import { findParts } from '../../outbox-code/node/relay-parts.js';
import { renderPresentLibrary } from '../../outbox-code/node/library.js';
import { renderRelayFiles } from '../../outbox-code/node/relay-files.js';
import { publishersIn } from '../../outbox-code/node/publishers.js';
import { withChosenUnits } from '../../outbox-code/common/relay-units.js';
import { exportedPoolFiles } from '../../outbox-code/node/entry.js';
import { renderServiceFiles } from '../../outbox-code/node/support-files.js';
import { renderSymfonyAgain } from '../../outbox-code/symfony/place.js';
import { tablesOf, type GeneratedCode } from '../../workspace/generated.js';
import { libraryOutboxes } from '../../workspace/library-outboxes.js';
import type { Project } from '../project.js';

/** All that a service was given, as it would be written today, for the same database, module and transports. */
export function renderAgain(
  { workspace, config }: Project,
  given: ServiceConfig,
  generated: GeneratedCode,
): readonly NewFile[] {
  const { stack, module, files } = generated;
  const tables = tablesOf(config, generated);
  if (libraryOutboxes(workspace).includes(given.outbox)) return renderPresentLibrary(workspace, given);
  const service = { ...given, ...stack };
  if (platformOf(service) === 'symfony') return renderSymfonyAgain({ workspace, service, tables, recorded: files });
  const style = codeStyleOf(workspace, service);
  const extension = extensionOf(style.language);
  const has = (name: string): boolean => files.has(`${name}${extension}`);
  const textOf = (name: string): string => files.get(name) ?? '';
  const [file = '', name = ''] = module?.split('#') ?? [];
  const relay = {
    style,
    transports: publishersIn(textOf(`relay/publishers${extension}`)),
    ...findParts((stem) => files.get(`${stem}${extension}`)),
    appModule: module === null ? null : { file, name },
    variables: has('relay/publishers')
      ? findBrokerVariables(workspace, service, textOf(`relay/publishers${extension}`))
      : {},
    routeFiles: readRouteFiles(workspace, service),
  };
  const stems = [...['routes'].filter(has), ...exportedPoolFiles(workspace, service)];
  const ofRelay = (): readonly NewFile[] => [
    ...renderRelayFiles(service, tables, relay),
    ...withChosenUnits(workspace, service, renderDeploymentFiles(workspace, service)),
  ];
  return [...renderServiceFiles(workspace, service, tables, stems), ...(has('relay/main') ? ofRelay() : [])];
}
