// Sets up a copy of a checkout with the commands, as its owner would.
import { spawnSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { analyse } from '../dist/src/analysis/analyse.js';
import { loadPhpParser } from '../dist/src/frontends/php/parse.js';
import { completeConfig, readConfig } from '../dist/src/workspace/config.js';
import { openWorkspace } from '../dist/src/workspace/disk.js';
import { resolveServices } from '../dist/src/workspace/services.js';

await loadPhpParser();

const cli = fileURLToPath(new URL('../bin/outboxify.js', import.meta.url));

/** Runs `migration outbox` or `migration inbox`, again with each flag that it asks for. */
export function setUp(workspace, service, role, flags = []) {
  const named = service === null ? [] : ['--service', service.name];
  const { outcome, reasons = [] } = JSON.parse(
    run(workspace.root, 'migration', role, '--write', ...named, ...flags) || '{}',
  );
  const [{ code = '', message = '' } = {}] = outcome === 'refused' ? reasons : [];
  const [flag, value] =
    code === 'unknown-database'
      ? ['--database', findDatabase(workspace, service)]
      : ['--tool', /migration-tool/.test(code) ? /--tool ([\w-]+)/.exec(message)?.[1] : undefined];
  if (value !== undefined && !flags.includes(flag)) return setUp(workspace, service, role, [...flags, flag, value]);
  return { wasAsked: flags.includes('--database'), refusal: message };
}

/** Returns the one database that the checkout's images and addresses name, if there is one. */
function findDatabase(workspace, service) {
  const names = workspace
    .files()
    .filter((file) => /\.ya?ml$|(?:^|\/)\.env[\w.-]*$/.test(file))
    .flatMap(
      (file) =>
        (workspace.read(file) ?? '').match(
          /(?<=image: *\S*)(?:postgres|mysql|mariadb)|(?:postgres|mysql|mariadb)(?=(?:ql)?:\/\/)/g,
        ) ?? [],
    );
  if (service?.database === 'mysql') return names.includes('mariadb') ? 'mariadb' : 'mysql';
  return new Set(names).size === 1 ? names[0].replace('postgres', 'postgresql') : undefined;
}

function run(folder, ...args) {
  return spawnSync(process.execPath, [cli, ...args, '--cwd', folder, '--format', 'json'], {
    encoding: 'utf8',
    maxBuffer: 2 ** 28,
  }).stdout;
}

export function open(folder) {
  const draft = readConfig(folder);
  const workspace = openWorkspace(folder, draft);
  const base = completeConfig(draft, workspace);
  const config = { ...base, services: resolveServices(workspace, base) };
  return { workspace, config, analysis: analyse(workspace, config) };
}
