import path from 'node:path';
import { platformOf } from '../../adapters/orms.js';
import type { ServiceConfig } from '../../core/config.js';
import { ToolError } from '../../core/errors.js';
import { invocation } from '../../core/invocation.js';
import { isAsRecorded, isSameCode, withLf } from '../../editing/same-code.js';
import { runtimeEdited, runtimeOutdated, type CodeRule } from '../../check/code-rules.js';
import type { KeyedProblem } from '../../plan/ratchet.js';
import { generatedFile, readGenerated, tablesOf } from '../../workspace/generated.js';
import { isRuntimeFile, isSettingsFile } from '../../workspace/layout.js';
import { resolveServices } from '../../workspace/services.js';
import type { CommandContext } from '../context.js';
import { findOtherRuntime } from '../../workspace/older-runtime.js';
import { describeOtherRuntime } from '../runtime-version.js';
import { withSettings } from '../../outbox-code/node/settings.js';
import { generatedLibraries } from '../../set-up/update/libraries.js';
import { renderAgain } from '../../set-up/update/render.js';
import { findBundleConfigs, readBundleOptions } from '../../outbox-code/common/bundle-config.js';
import { displayName } from '../../sql/identifiers.js';
import type { TableRole } from '../../sql/tables.js';
import { planRegistration } from '../../set-up/bundle/registration.js';

/** Warns of each edited file of a runtime, and of each runtime that differs from this version's. */
export function findRuntimeProblems(context: CommandContext): readonly KeyedProblem[] {
  try {
    const libraries = generatedLibraries(context).map(({ service }) => service);
    return [...resolveServices(context.workspace, context.config), ...libraries].flatMap((each) =>
      compareRuntime(context, each),
    );
  } catch (error) {
    if (!(error instanceof ToolError)) throw error;
    context.out.note(`The runtime was not checked: ${error.message}`);
    return [];
  }
}

function compareRuntime(context: CommandContext, service: ServiceConfig): readonly KeyedProblem[] {
  const generated = readGenerated(context.workspace, service);
  if (generated === null) return [];
  const problems: KeyedProblem[] = [];
  const report = ({ id, severity }: CodeRule, file: string, text: { message: string; fix: string }): void => {
    problems.push({
      rule: id,
      severity,
      subject: 'code',
      object: file,
      file,
      line: 1,
      key: file,
      handler: service.name,
      ...text,
    });
  };
  const other = findOtherRuntime(context.workspace, service);
  if (other !== null) {
    report(runtimeOutdated, generatedFile(service), describeOtherRuntime(service, other));
    return problems;
  }
  const tables = tablesOf(context.config, generated);
  const { outbox, inbox, schema } = tables;
  const otherTables = {
    message: 'These settings name other tables than outboxify.json does.',
    fix: 'Give both files the names that the database has.',
  };
  if (platformOf(service) === 'symfony') {
    const stated = readBundleOptions(context.workspace, service);
    const differs = (role: TableRole): boolean =>
      (stated[`${role}_table`] ?? displayName(tables, role)) !== displayName(tables, role);
    const [file = ''] = findBundleConfigs(context.workspace, service);
    if (differs('outbox') || differs('inbox')) report(runtimeEdited, file, otherTables);
    if ('mode' in stated && !['recover', 'relay', null].some((mode) => mode === stated['mode']))
      report(runtimeEdited, file, {
        message: "outboxify cannot read the bundle's 'mode', and takes it for 'recover'.",
        fix: "Write 'recover' or 'relay' as a literal.",
      });
    for (const list of planRegistration(context.workspace, service).changes)
      report(runtimeEdited, list.file, {
        message: 'This list lacks OutboxifyBundle.',
        fix: `Run '${invocation} update --write'.`,
      });
  }
  const outdated: string[] = [];
  for (const { file, content } of renderAgain(context, service, generated)) {
    const text = context.workspace.read(file);
    if (isSettingsFile(file) && text !== null && withSettings(text, { outbox, inbox, schema: schema ?? '' }) !== text)
      report(runtimeEdited, file, otherTables);
    if (!isRuntimeFile(service, file) || !/\.(?:[jt]s|php)$/.test(file)) continue;
    const recorded = generated.files.get(path.posix.relative(service.outbox, file));
    if (text !== null && isSameCode(file, withLf(text), content)) continue;
    if (text === null || recorded === undefined || isAsRecorded(file, recorded, text)) outdated.push(file);
    else
      report(runtimeEdited, file, {
        message: 'This file of the runtime has been edited.',
        fix: `Save what you need of the edit, then run '${invocation} update --overwrite --write'.`,
      });
  }
  if (outdated.length > 0)
    report(runtimeOutdated, generatedFile(service), {
      message: `The runtime is incomplete, or not that of this version: see '${outdated[0]}'.`,
      fix: `Run '${invocation} update --write'.`,
    });
  return problems;
}
