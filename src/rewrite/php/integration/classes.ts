/**
 * Generates the two PHP classes that `--integration-event` needs for a message such as `OrderPlaced`.
 * `OrderPlacedIntegrationEvent` has only primitive fields, and the relay sends it in place of the message, so that
 * consumers need not know the application's classes. `OrderPlacedMapping` converts between the two.
 */
import { createHash } from 'node:crypto';
import type { NewFile } from '../../../core/outcome.js';
import { shortName } from '../../../ir/php.js';
import { joinPath } from '../../../workspace/paths.js';
import type { PhpCode } from '../reading/trace/code.js';
import { readShape } from './shape.js';

/** Returns the integration event of a message, and its mapping. That is switched off until every worker has both. */
export function renderIntegrationEvent(code: PhpCode, message: string): readonly NewFile[] {
  const { outbox } = code.context.service;
  // Messages of different namespaces may share a short name. A hash then keeps their generated classes apart.
  const isShared = code.project.classesNamed(shortName(message)).length > 1;
  const suffix = isShared ? createHash('sha256').update(message).digest('hex').slice(0, 6) : '';
  const stem = shortName(message) + suffix;
  const [event, mapping] = [`${stem}IntegrationEvent`, `${stem}Mapping`];
  const imports = new Map(
    [`Events/${event}`, 'Integration/Mapping', 'Integration/Properties']
      .map((name) => code.generatedClass(name))
      .map((type) => [shortName(type), type]),
  );
  const nameFor = (type: string): string => {
    if (imports.getOrInsertComputed(shortName(type), () => type) === type) return shortName(type);
    return `\\${type}`;
  };
  const messageName = nameFor(message);
  const { fields, build } = readShape({ code, nameFor }, message);
  const eventFields = [{ name: 'eventId', type: 'string', read: '$eventId' }, ...fields];
  const head = (folder: string): string =>
    `<?php\n\ndeclare(strict_types=1);\n\nnamespace ${code.generatedClass(folder)};\n`;
  // Without a constructor, the event does no harm where a `resource` registers it as a service.
  const eventText = `${head('Events')}
/** ${shortName(message)} as it leaves the application. Consumers depend on these names and types. */
final class ${event}
{
${eventFields.map(({ name, type }) => `    public ${type} $${name};`).join('\n')}
}
`;
  const mappingText = `${head('Routes')}
${[...imports.values()]
  .sort()
  .map((name) => `use ${name};`)
  .join('\n')}

final class ${mapping} implements Mapping
{
    public static function type(): string
    {
        return ${messageName}::class;
    }

    public static function eventType(): string
    {
        return ${event}::class;
    }

    public static function isPublished(): bool
    {
        return false;
    }

    /** @param ${messageName} $message */
    public static function toEvent(object $message, string $eventId): ${event}
    {
        $event = new ${event}();
${eventFields.map(({ name, read }) => `        $event->${name} = ${read};`).join('\n')}

        return $event;
    }

    /** @param ${event} $event */
    public static function toMessage(object $event): ${messageName}
    {
        return ${build.replaceAll('\n', '\n        ')};
    }
}
`;
  return [
    { file: joinPath(outbox, `Events/${event}.php`), content: eventText },
    { file: joinPath(outbox, `Routes/${mapping}.php`), content: mappingText },
  ];
}
