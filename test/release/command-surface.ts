import type { Command } from 'commander';

export interface ArgumentSurface {
  readonly name: string;
  readonly required: boolean;
  readonly variadic: boolean;
  readonly choices: readonly string[] | null;
}

export interface FlagSurface {
  readonly long: string | null;
  readonly short: string | null;
  readonly value: 'none' | 'optional' | 'required';
  readonly variadic: boolean;
  readonly mandatory: boolean;
  readonly choices: readonly string[] | null;
  readonly default: unknown;
}

export interface CommandSurface {
  readonly name: string;
  readonly arguments: readonly ArgumentSurface[];
  readonly flags: readonly FlagSurface[];
}

/** Returns what a caller can pass to a command. */
export function toCommandSurface(command: Command): CommandSurface {
  return {
    name: command.name(),
    arguments: command.registeredArguments.map((argument) => ({
      name: argument.name(),
      required: argument.required,
      variadic: argument.variadic,
      choices: argument.argChoices ?? null,
    })),
    flags: command.options.map((option) => ({
      long: option.long ?? null,
      short: option.short ?? null,
      value: option.required ? 'required' : option.optional ? 'optional' : 'none',
      variadic: option.variadic,
      mandatory: option.mandatory,
      choices: option.argChoices ?? null,
      default: option.defaultValue ?? null,
    })),
  };
}
