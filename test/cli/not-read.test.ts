import { readFileSync, rmSync } from 'node:fs';
import path from 'node:path';
import { expect, test } from 'vitest';
import { temporaryProject } from '../project.js';
import { outboxify } from './in-process.js';
import { orderProject, safeProject } from './project.js';

const ruby = { 'app/place_order.rb': 'order.save; bus.publish(event)', 'vendor/acme/bus.rb': '' };
const lastLine = (text: string): string | undefined => text.trimEnd().split('\n').at(-1);

test.each([
  ['Ruby beside one JavaScript file', { ...ruby, 'assets/app.js': 'console.log(1);\n' }, 'Not read: 1 Ruby file.'],
  [
    'a service in another language',
    { ...orderProject, 'a.go': '', 'b.go': '', 'c.vue': '' },
    'Not read: 2 Go files, 1 Vue file.',
  ],
  [
    'a skipped file',
    { ...safeProject, 'src/broken.ts': "import 'typeorm';\nconst = ;\n" },
    'Not read: 1 skipped file (src/broken.ts).',
  ],
])('%s is named in the last line of scan, check and the plan', async (_, files, sentence) => {
  const cwd = temporaryProject(files);
  for (const command of ['scan', 'check', 'plan']) {
    const { stdout } = await outboxify([command], { cwd });
    expect(lastLine(stdout), command).toContain(sentence);
    expect(stdout, command).not.toMatch(/No problem;|No handler/);
  }
  expect(readFileSync(path.join(cwd, 'OUTBOX-MIGRATION.md'), 'utf8')).toContain(
    `${sentence}\n<!-- outboxify:end -->\n`,
  );
});

test('JSON names it too', async () => {
  const check = await outboxify(['check', '--format', 'json'], { cwd: temporaryProject({ ...ruby, 'app.js': '' }) });
  expect(JSON.parse(check.stdout)).toMatchObject({ problems: [], notRead: ['1 Ruby file'] });
  const scan = await outboxify(['scan', '--format', 'json'], { cwd: temporaryProject({ ...ruby, 'app.js': '' }) });
  expect(JSON.parse(scan.stdout).unresolved).toMatchObject([{ file: 'app/place_order.rb', text: 'Ruby' }]);
});

test('the line goes when everything is read', async () => {
  const cwd = temporaryProject({ ...safeProject, 'tool.py': '' });
  await outboxify(['plan'], { cwd });
  rmSync(path.join(cwd, 'tool.py'));
  for (const command of ['scan', 'check', 'plan'])
    expect((await outboxify([command], { cwd })).stdout).not.toContain('Not read');
  expect(readFileSync(path.join(cwd, 'OUTBOX-MIGRATION.md'), 'utf8')).not.toContain('Not read');
});
