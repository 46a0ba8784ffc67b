// Runs before a library is packed that has this package as a bundled dependency. npm takes a bundled dependency only from
// the library's own node_modules, and silently leaves out one that a workspace has hoisted.
import { copyFileSync, existsSync, mkdirSync, readdirSync, readFileSync } from 'fs';
import { join } from 'path';

function copyFolder(from: string, to: string): void {
  mkdirSync(to, { recursive: true });
  for (const entry of readdirSync(from, { withFileTypes: true })) {
    const copy = entry.isDirectory() ? copyFolder : copyFileSync;
    if (entry.name !== 'node_modules') copy(join(from, entry.name), join(to, entry.name));
  }
}

const root = join(__dirname, '..');
const { name } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8')) as { readonly name: string };
if (process.env['npm_config_user_agent']?.startsWith('yarn') === true)
  throw new Error(`Yarn would pack this library without '${name}'. Use 'npm pack' or 'npm publish'.`);
if (!existsSync(join('node_modules', name))) copyFolder(root, join('node_modules', name));
