// Parses the PHP files of the current folder that a scan reads, and does nothing else. Prints their number.
import { loadPhpParser, parsePhp } from '../../dist/src/frontends/php/parse.js';
import { phpFrontend } from '../../dist/src/frontends/php/index.js';
import { openWorkspace } from '../../dist/src/workspace/disk.js';

await loadPhpParser();
const workspace = openWorkspace(process.cwd(), { exclude: [] });
const files = phpFrontend.findSources(workspace.files(), new Set());
for (const file of files) parsePhp(workspace.read(file) ?? '');
console.log(files.length);
