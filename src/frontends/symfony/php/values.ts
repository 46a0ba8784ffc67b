import type { Place } from '../../../core/place.js';
import type { ConfigValue } from '../config-value.js';

/** A value while a PHP configuration file is evaluated. */
export type PhpValue = ConfigValue | Configurator;

/** A model of one of Symfony's fluent objects. */
export interface Configurator {
  /** Returns undefined for a method that it does not model. */
  call(method: string, args: Arguments): PhpValue | undefined;
  /** What it stands for as an argument, such as the `@id` of `service('id')`. */
  toValue?(): ConfigValue;
}

export interface Arguments {
  readonly place: Place;
  readonly all: readonly ConfigValue[];
  /** Returns an argument by its position or, if it is passed by name, by its name. */
  at(position: number, name?: string): ConfigValue | undefined;
}

export function isConfigurator(value: PhpValue | undefined): value is Configurator {
  return typeof value === 'object' && value !== null && 'call' in value;
}
