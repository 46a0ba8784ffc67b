import js from '@eslint/js';
import { Linter } from 'eslint';
import tseslint from 'typescript-eslint';
import { expect, it } from 'vitest';
import { withLintHeader } from '../../src/editing/lint-header.js';
import { readTemplate } from '../../src/outbox-code/common/files.js';
import { inLanguage } from '../../src/outbox-code/node/javascript/convert.js';
import { relayParts } from '../../src/outbox-code/node/relay-parts.js';
import { memoryWorkspace } from '../../src/workspace/workspace.js';
import { repetitions, withoutRerun } from '../repetitions.js';
import { renderService } from './render.js';
import { shippedNames } from './shipped.js';

const templates = shippedNames.map((file) => ({ file, content: readTemplate(`outbox/${file}`) }));
const globals = Object.fromEntries(Object.getOwnPropertyNames(globalThis).map((name) => [name, false]));

it.each([...withoutRerun('ts'), ...repetitions('cjs', 'esm')] as const)(
  'generates %s that passes the recommended rules without inline comments',
  (language) => {
    const style = { language, importExtension: '.js', quotes: 'single' } as const;
    const whole = templates.filter(({ file }) => language === 'ts' || !file.endsWith('.module.ts'));
    const files = [...inLanguage(whole, style), ...renderService({}, { style, parts: relayParts, leaders: ['etcd'] })];
    const config = [
      js.configs.recommended,
      // These forbid `require`.
      ...(language === 'cjs' ? [] : tseslint.configs.recommended),
      { languageOptions: { globals, sourceType: language === 'cjs' ? 'commonjs' : 'module' } },
    ] as Linter.Config[];
    const linter = new Linter();
    const problems = [...new Map(files.map(({ file, content }) => [content, file]))].flatMap(([content, filename]) =>
      linter
        .verify(content, config, { filename, allowInlineConfig: false })
        .map(({ line, message }) => `${filename}:${line} ${message}`),
    );
    expect(problems).toEqual([]);
  },
);

it("turns ESLint off in the files of a shared pool and of a library, but not in the team's files", () => {
  const ours = ['source/outbox/runtime/join-shared.ts', 'lib/outbox/capture.ts', 'lib/outbox-scope/buses/bullmq.js'];
  const theirs = renderService({ orm: 'prisma' }, { parts: relayParts }).map(({ file }) => file);
  const workspace = memoryWorkspace({ 'eslint.config.js': '' });
  const files = [...ours, ...theirs, 'source/outbox/routes/join.ts'];
  expect(files.filter((file) => withLintHeader(workspace, file, '') !== '')).toEqual(ours);
});
