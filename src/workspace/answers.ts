import { createHash } from 'node:crypto';
import { ConfigError } from '../core/errors.js';
import { listFolder } from './folder.js';
import { readObject } from './json.js';
import type { Change } from './sink.js';
import type { Workspace } from './workspace.js';

const FOLDER = '.outboxify/answers';

/** Returns the change that keeps an answer in a file of its own. Two branches that both added one to outboxify.json would conflict. */
export function keepAnswerApart(workspace: Workspace, id: string, value: string): Change {
  const hash = createHash('sha256').update(id).digest('hex').slice(0, 8);
  const file = `${FOLDER}/${id.replace(/[^\w.-]+/g, '_').slice(0, 80)}-${hash}.json`;
  return { file, before: workspace.read(file), after: `${JSON.stringify({ schemaVersion: 1, id, value }, null, 2)}\n` };
}

/** Returns the answers that branches have kept, by question id. */
export function readKeptAnswers(workspace: Workspace): Readonly<Record<string, string>> {
  const files = listFolder(workspace.root, FOLDER).filter((file) => file.endsWith('.json'));
  return Object.fromEntries(
    files.map((file) => {
      const { id, value } = readObject(workspace, file);
      if (typeof id === 'string' && typeof value === 'string') return [id, value];
      throw new ConfigError(`'${file}' is not an answer: expected an object with the strings 'id' and 'value'.`, {
        code: 'answer-invalid',
        hint: 'Restore it from git, or delete it to be asked again.',
        file,
      });
    }),
  );
}
