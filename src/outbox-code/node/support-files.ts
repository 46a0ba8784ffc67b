import type { ServiceConfig, TablesConfig } from '../../core/config.js';
import { isRelative, replaceSpecifiers } from '../../core/import-specifiers.js';
import type { NewFile } from '../../core/outcome.js';
import { joinPath } from '../../workspace/paths.js';
import { toFormerSource, toModuleName, toSpecifier } from '../../workspace/runtime-modules.js';
import { sharedPoolOf } from '../../workspace/shared-pools.js';
import type { Workspace } from '../../workspace/workspace.js';
import { withExplicitCheck } from './checks.js';
import { codeStyleOf } from './code-style.js';
import { hasTemplate } from '../common/files.js';
import { withPoolName } from './join.js';
import { extensionOf, findCodeFile } from '../common/language.js';
import { renderRoutesFile, renderWithImports } from './place.js';
import { isRuntimeFile, nameInLayout, pathInCopy, pathInLayout } from '../../workspace/layout.js';
import { withoutExtension } from './layout.js';
import { exportedStems } from './entry.js';
import { renderRuntimeNotes } from './runtime-notes.js';
import { isPackageSource, usesPackage } from '../../workspace/runtime-package.js';

/** Returns templates such as `buses/kafkajs.ts` and those that they import, except those that the service has. */
export function renderSupportFiles(
  workspace: Workspace,
  service: ServiceConfig,
  tables: TablesConfig,
  ...templates: readonly string[]
): NewFile[] {
  const style = codeStyleOf(workspace, service);
  const place = style.hasOlderCopy === true ? pathInLayout : pathInCopy;
  const exists = (file: string): boolean =>
    workspace.read(withoutExtension(file) + extensionOf(style.language)) !== null;
  // Until its update, a copy has some sources where an earlier release had them.
  const locate = (file: string): string => {
    if (!isRuntimeFile(service, file) || exists(file)) return file;
    const former = pathInLayout(service, toFormerSource(nameInLayout(service, file)));
    return exists(former) ? former : file;
  };
  const has = (name: string): boolean =>
    isPackageSource(pathInLayout(service, name)) || exists(locate(place(service, name)));
  const relink = ({ file, content }: NewFile): NewFile => ({
    file,
    content: replaceSpecifiers(content, (specifier) => {
      const target = joinPath(file, '..', specifier);
      return isRelative(specifier) && locate(target) !== target ? toSpecifier(file, locate(target)) : specifier;
    }),
  });
  const hasUnsplit = (module: string, source: string): boolean => has(module) && !has(source);
  const names = has('check/main.ts') ? withExplicitCheck(templates) : templates;
  // In a shared copy that was updated for another service, an older file may still have a forwarder's place.
  return renderWithImports({ service, tables, style, has, hasUnsplit }, names)
    .filter(({ file }) => workspace.read(file) === null)
    .map(relink);
}

/** Returns an empty `routes.ts` for a service whose set-up has left it out. */
export function renderMissingRoutes(workspace: Workspace, service: ServiceConfig): NewFile[] {
  const isMissing = usesPackage(service) && findCodeFile(workspace, service, 'routes') === null;
  return isMissing ? renderRoutesFile(service, codeStyleOf(workspace, service), []) : [];
}

/** Returns the runtime behind a service's entry, and the recorded files that its code imports directly. Of the relay it has only the publishers, which recovery may use. */
export function renderUsedRuntime(
  workspace: Workspace,
  service: ServiceConfig,
  tables: TablesConfig,
  recorded: Iterable<string>,
): NewFile[] {
  const direct = [...recorded]
    .map((name) => joinPath(service.outbox, name))
    .filter((file) => isRuntimeFile(service, file) || withoutExtension(file) === joinPath(service.outbox, 'recovery'))
    .map((file) => toModuleName(withoutExtension(nameInLayout(service, file))))
    .filter((stem) =>
      /^(?:(?:buses|check|recovery|recovery\/resend)\/)?[\w-]+$|^relay\/(?:[\w-]+-publisher|setting)$/.test(stem),
    );
  const exported = exportedStems(workspace, service);
  const checks = [
    ...(direct.includes('check/outbox') && direct.includes('recovery') ? ['check/recovery'] : []),
    ...(direct.includes('check/main') && exported.includes('outbox-event') ? ['check/explicit'] : []),
  ];
  const names = [...exported, ...direct, ...checks]
    .map((stem) => `${stem}.ts`)
    .filter((name) => hasTemplate(`outbox/${name}`));
  const files = renderWithImports({ service, tables, style: codeStyleOf(workspace, service) }, names);
  return [...withPoolName(files, sharedPoolOf(workspace, service) ?? service.root), ...renderRuntimeNotes(service)];
}
