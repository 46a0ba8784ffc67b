import { describe, expect, it } from 'vitest';
import type * as Program from '../../src/cli/program.js';
import { outboxify } from '../cli/run.js';
import { loadBuilt } from '../command-line.js';
import { toCommandSurface, type CommandSurface } from './command-surface.js';
import { copyProject, releases } from './fixture.js';
import { readJson } from '../files.js';

const program = loadBuilt<typeof Program>('dist/src/cli/program.js').createProgram(() => undefined);

/** Matches choices that accept every released value. Null accepts any value. */
function accepting(released: readonly string[] | null): unknown {
  return expect.toSatisfy(
    (choices: readonly string[] | null) => choices === null || (released?.every((it) => choices.includes(it)) ?? false),
    `accepts ${released?.join(', ') ?? 'any value'}`,
  );
}

const commands = releases.flatMap(({ version, folder }) =>
  readJson<CommandSurface[]>(folder, 'surface/commands.json').map((command) => ({ ...command, version })),
);

describe.each(commands)('the command $name of $version', (released) => {
  function findCurrent(): CommandSurface {
    const command = [program, ...program.commands].find((it) => [it.name(), ...it.aliases()].includes(released.name));
    if (command === undefined) throw new Error(`The command '${released.name}' is gone.`);
    return toCommandSurface(command);
  }

  it('takes the same arguments and requires no more', () => {
    const current = findCurrent().arguments;
    for (const [index, { name, variadic, choices }] of released.arguments.entries()) {
      expect(current[index], name).toMatchObject({ choices: accepting(choices), ...(variadic && { variadic }) });
    }
    expect(current.filter(({ required }, index) => required && !released.arguments[index]?.required)).toEqual([]);
  });

  it('takes the same flags and requires no more', () => {
    const current = findCurrent().flags;
    for (const flag of released.flags) {
      const found = current.find(({ long }) => long === flag.long);
      expect(found, flag.long ?? '').toMatchObject({
        value: flag.value === 'required' ? expect.toBeOneOf(['required', 'optional']) : flag.value,
        variadic: flag.variadic,
        choices: accepting(flag.choices),
        ...(flag.short !== null && { short: flag.short }),
        ...(flag.default !== null && { default: flag.default }),
      });
    }
    const mandatory = released.flags.filter((flag) => flag.mandatory).map(({ long }) => long);
    expect(current.filter((flag) => flag.mandatory && !mandatory.includes(flag.long))).toEqual([]);
  });
});

it('the executable prints JSON and exits with the code of the command', async () => {
  const { code, stdout } = await outboxify(['scan', '--format', 'json', '--no-cache'], { cwd: copyProject() });
  expect(code).toBe(1);
  expect(JSON.parse(stdout)).toMatchObject({ schemaVersion: 1, tool: { name: 'outboxify' } });
});
