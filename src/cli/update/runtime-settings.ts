import type { Reason } from '../../core/outcome.js';
import { editJson, parseLooseJson, toObject } from '../../workspace/json.js';
import type { Change } from '../../workspace/sink.js';
import type { CommandContext } from '../context.js';

const SETTINGS = ['runtime', 'runtimeImport'];

/** Returns the edit that removes the settings of a runtime's place from the configuration, and what to say of it. */
export function planRuntimeSettings({ workspace, configFile: file }: CommandContext): {
  readonly changes: readonly Change[];
  readonly reasons: readonly Reason[];
} {
  const before = workspace.read(file) ?? '{}';
  const { services } = toObject(parseLooseJson(before));
  const paths = (Array.isArray(services) ? services : []).flatMap((service, index) =>
    SETTINGS.filter((key) => key in toObject(service)).map((key) => ['services', index, key]),
  );
  if (paths.length === 0) return { changes: [], reasons: [] };
  const after = paths.reduce((text, each) => editJson(text, each, undefined), before);
  const message = `'${file}' loses 'runtime' and 'runtimeImport', since the runtime is always a dependency. If you had a package only for a shared runtime, delete it.`;
  return { changes: [{ file, before, after }], reasons: [{ code: 'not-needed', message }] };
}
