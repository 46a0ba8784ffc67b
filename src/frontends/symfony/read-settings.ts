import type { SkippedFile } from '../../core/report.js';
import type { Workspace } from '../../workspace/workspace.js';
import { entriesOf, valueAt, type ConfigDocument, type ReportProblem } from './config-value.js';
import { loadConfig, type Loader } from './documents.js';
import { readEnvironment } from './environment.js';
import { findKernels } from './kernels.js';
import { readMail } from './mail.js';
import { mergeKernels, type KernelSettings } from './merge-kernels.js';
import { readMessenger } from './messenger.js';
import { readParameters, type Parameters } from './parameters.js';
import { constantReader, isLibraryConstant } from './php/constants.js';
import { loadPrepended } from './prepended.js';
import { readServices } from './services.js';
import type { MessengerSettings, SymfonySettings } from '../../ir/symfony-settings.js';
import { findEntityManagers } from './entity-managers.js';

const BUS_INTERFACE = 'Symfony\\Component\\Messenger\\MessageBusInterface';

/** Reads the configuration of the application whose composer.json is in `root`. Runs none of it. Needs `loadPhpParser`. */
export function readSymfonySettings(workspace: Workspace, root: string): SymfonySettings {
  const problems = new Map<string, SkippedFile>();
  const report: ReportProblem = ({ file, line }, message, reason = 'unreadable') => {
    problems.set(`${file}:${line}`, { file, line, reason, message: `line ${line}: ${message}` });
  };
  const constant = constantReader(workspace, root);
  const kernels = findKernels(workspace, root).map((kernel) =>
    readKernel({ workspace, kernel, constant, report }, root),
  );
  return { root, ...mergeKernels(kernels, report), problems: [...problems.values()] };
}

function readKernel(loader: Loader, root: string): KernelSettings {
  const loaded = loadConfig(loader);
  const { files } = loaded;
  const documents = [...loadPrepended(loader, root, loaded), ...loaded.documents];
  const environment = readEnvironment(loader.workspace, [...new Set([root, loader.kernel.folder])]);
  const parameters = readParameters(documents, environment);
  const isOfLibrary = (constant: string): boolean => isLibraryConstant(loader.workspace, root, constant);
  const container = readServices(documents, { ...loader, parameters, isOfLibrary });
  const messenger = readMessenger(documents, { ...loader, parameters, services: container.services });
  const builtIn = busAliases(messenger).filter(([alias]) => !container.services.has(alias));
  const handBuilt = findEntityManagers(documents);
  return {
    ...container,
    folder: loader.kernel.folder === root ? null : loader.kernel.folder,
    files,
    messenger,
    mail: readMail(documents, parameters),
    aliases: new Map([...builtIn, ...container.aliases]),
    connections: doctrineNames(documents, parameters, ['dbal', 'connections', 'default_connection']),
    entityManagers: [
      ...doctrineNames(documents, parameters, ['orm', 'entity_managers', 'default_entity_manager']),
      ...(handBuilt.length > 1 ? handBuilt : []),
    ],
  };
}

/** The aliases that FrameworkBundle adds: `command.bus` is autowired into `MessageBusInterface $commandBus`. */
function busAliases({ defaultBus, buses }: MessengerSettings): readonly (readonly [string, string])[] {
  const toCamelCase = (name: string): string =>
    name.replace(/[^a-zA-Z\d]+(.?)/g, (_, next: string) => next.toUpperCase());
  return [
    [BUS_INTERFACE, defaultBus],
    ['messenger.default_bus', defaultBus],
    ...[...buses.keys()].map((bus) => [`${BUS_INTERFACE} $${toCamelCase(bus)}`, bus] as const),
  ];
}

function doctrineNames(
  documents: readonly ConfigDocument[],
  parameters: Parameters,
  [section, listKey, defaultKey]: readonly [string, string, string],
): readonly string[] {
  const sections = documents.map(({ content }) => valueAt(content, 'doctrine', section));
  const names = sections.flatMap((each) => entriesOf(valueAt(each, listKey)).map(([name]) => name));
  const chosen = sections.map((each) => parameters.text(valueAt(each, defaultKey))).findLast((name) => name !== null);
  return [...new Set([chosen ?? names[0] ?? 'default', ...names])];
}
