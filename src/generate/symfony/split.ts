/** Turns the flat templates into those of the layout with `Runtime/`. */
import { hasTemplate, readTemplate } from '../code/files.js';
import { isRuntimeClass } from './layout.js';

/** The classes that use each other without an import in the flat layout. */
const TOP_LEVEL = ['ClientCall', 'EventId', 'EventIdStamp', 'InboxInterface', 'OutboxInterface'];

/** Returns a template in the namespace `App\Outbox`. */
export function readSplitTemplate(name: string): string {
  if (name === '.gitattributes') return '* linguist-generated\n';
  if (hasTemplate(`symfony/split/${name}`)) return readTemplate(`symfony/split/${name}`);
  // The interfaces that handlers import only extend these, so their methods are updated with the run time.
  const text = readTemplate(`symfony/${name.replace('boxMethods', 'boxInterface')}`)
    .replace(/^(interface \w+box)Interface$/m, '$1Methods')
    .replace("PROPERTY = 'eventId';", 'PROPERTY = OutboxSettings::EVENT_ID_PROPERTY;')
    .replace('SKIPPED_TRANSPORTS = [];', 'SKIPPED_TRANSPORTS = OutboxSettings::SKIPPED_TRANSPORTS;');
  const code = text.replace(/\/\*[^]*?\*\/|\/\/.*/g, '');
  const apart = name.includes('/') ? [] : TOP_LEVEL.filter((each) => isRuntimeClass(each) !== isRuntimeClass(name));
  const added = [...apart, 'OutboxSettings'].filter((each) => new RegExp(`\\b${each}\\b`).test(code));
  return text.replace(/^namespace App\\Outbox(.*);\n\n(?:(?:use .*\n)+\n)?/m, (head, folder: string) => {
    const imports = [...(head.match(/(?<=^use ).*(?=;)/gm) ?? []), ...added.map((each) => `App\\Outbox\\${each}`)];
    const lines = imports.map((each) => `use ${withRuntimeNames(each)};\n`).join('');
    return `namespace App\\Outbox${isRuntimeClass(name) ? '\\Runtime' : ''}${folder};\n\n${lines}${lines && '\n'}`;
  });
}

export function withRuntimeNames(template: string): string {
  return template.replace(/\bApp\\Outbox\\(\w+)/g, (all, name: string) =>
    isRuntimeClass(name) ? `App\\Outbox\\Runtime\\${name}` : all,
  );
}
