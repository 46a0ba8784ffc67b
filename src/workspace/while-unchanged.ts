import { oncePerObject } from '../core/memo.js';
import { readingOnce, type Workspace } from './workspace.js';

/** Memoizes a function of a workspace and a JSON value. Files on disk can change, so each call compares those that were read. */
export function whileUnchanged<Key, Value>(
  find: (workspace: Workspace, key: Key) => Value,
): (workspace: Workspace, key: Key) => Value {
  const knownOf = oncePerObject((_: Workspace) => new Map<string, { value: Value; isValid: () => boolean }>());
  return (workspace, key) => {
    const name = JSON.stringify(key);
    const known = knownOf(workspace).get(name);
    if (known?.isValid() === true) return known.value;
    const watched = readingOnce(workspace);
    const value = find(watched, key);
    const [files, texts] = [workspace.files(), [...watched.texts]];
    const isValid = (): boolean =>
      workspace.files() === files && texts.every(([file, text]) => workspace.read(file) === text);
    knownOf(workspace).set(name, { value, isValid });
    return value;
  };
}
