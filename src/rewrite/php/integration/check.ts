/**
 * Checks that the integration events of a service still match its code. An event and its message fall out of step when
 * the message gains a property, or the event's class is deleted.
 */
import type { ServiceConfig } from '../../../core/config.js';
import { shortName } from '../../../ir/php.js';
import { readMappings } from '../../../workspace/symfony-mappings.js';
import type { Workspace } from '../../../workspace/workspace.js';
import { PhpProject } from '../reading/source/project.js';
import { instanceProperties } from './shape.js';

/** Returns, by the short name of a message, why its integration event would not reach the subscribers whole. */
export function findMappingProblems(workspace: Workspace, service: ServiceConfig): ReadonlyMap<string, string> {
  const mappings = readMappings(workspace, service.outbox);
  if (mappings.length === 0) return new Map();
  const project = new PhpProject(workspace, service.root);
  return new Map(
    mappings.flatMap(({ file, message, event }) => {
      const text = workspace.read(file) ?? '';
      const isGone = project.findClass(event) === null;
      const missing = isGone ? [`'${file}' needs '${event}', which is gone. Restore that class.`] : [];
      const [problem] = [
        ...missing,
        ...instanceProperties(project, message)
          // A mapping names a property as `'name'`, `->name` or `name:`.
          .filter(({ name }) => !new RegExp(`['">]${name}\\b|\\b${name}:`).test(text))
          .map(
            ({ name }) =>
              `'${file}' does not map '${shortName(message)}::$${name}', so subscribers would not get it. Add it there and to '${shortName(event)}'.`,
          ),
      ];
      if (problem === undefined) return [];
      return [[shortName(message), problem] as const];
    }),
  );
}
