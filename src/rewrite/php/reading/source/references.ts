/**
 * Finds the functions that take a parameter by reference, as `function add(array &$lines)` and `sort($lines)` do. A
 * call of one may change its argument, so a closure around that call has to capture the variable with `&`.
 */
import { oncePerObject } from '../../../../core/memo.js';
import { findAll, isFunction, nameOf, parametersOf, type PhpFile } from './nodes.js';
import { isTestFile, type PhpProject } from './project.js';
import type { TakesReference } from './variables.js';

/** PHP's functions with a parameter by reference, and its position. Null: it may be at any. */
const FUNCTIONS: readonly (readonly [name: RegExp, position: number | null])[] = [
  [/^(?:array_(?:push|pop|shift|unshift|splice|walk|walk_recursive)|shuffle|reset|end|next|prev|settype)$/i, 0],
  [/^(?:(?:[aku]|u[ak])?r?sort|nat(?:case)?sort)$/i, 0],
  [/^(?:(?:mb_)?parse_str|system|passthru|getimagesize\w*)$/i, 1],
  [/^(?:preg_match(?:_all)?|similar_text|proc_open|is_callable|flock)$/i, 2],
  [/^(?:str_i?replace|preg_replace_callback_array)$/i, 3],
  [/^preg_(?:replace|replace_callback|filter)$/i, 4],
  [/^(?:array_multisort|[sf]?scanf|exec|fsockopen|stream_s\w+|headers_sent|getmxrr|dns_get_\w+)$/i, null],
  [/^(?:(?:openssl|sodium|pcntl|socket|apcu|curl_multi)_\w+|mb_(?:ereg\w*|convert_variables))$/i, null],
];

/** Such methods of PHP, Doctrine and Symfony. */
const METHODS: typeof FUNCTIONS = [
  [/^(?:bind_?(?:param|column|result)|[hsz]?scan)$/i, null],
  [/^setValue$/i, 0],
];

/**
 * Returns a test for whether a function may take a reference, by its name and the argument's position. Capturing a variable by reference
 * without need is harmless; the opposite loses a value.
 */
export const referenceTakers = oncePerObject((project: PhpProject): TakesReference => {
  const marked = project
    .filesMentioning('&')
    .filter((path) => !isTestFile(path) && mayTake(project.text(path)))
    .flatMap((path) => project.file(path) ?? []);
  const own = Map.groupBy(marked.flatMap(takersIn), ([name]) => name);
  return (name, { position, isOfFunction }) => {
    // A closure has no name, and neither has a call through a variable.
    const names = name === '' ? ['', '__invoke'] : [name.toLowerCase()];
    const builtIn = (isOfFunction ? FUNCTIONS : METHODS).filter(([pattern]) => pattern.test(name));
    const takers = [...builtIn, ...names.flatMap((each) => own.get(each) ?? [])];
    return takers.some(([, at]) => at === null || position === null || at === position);
  };
});

/**
 * Whether some code has a `&` before a variable, other than in `&&`, an assignment, a `foreach` or a closure's `use`.
 */
function mayTake(text: string): boolean {
  const mark = /&(?<!&&|=>? ?&| as &)\s*(?:\$|\.\.\.)/;
  return mark.test(text) && mark.test(text.replace(/\)\s*use\s*\([\w\s$&,]*\)/g, ''));
}

/** Returns a file's parameters by reference, each as the lower-case name of its function and its position. */
function takersIn(file: PhpFile): readonly (readonly [name: string, position: number | null])[] {
  return findAll([file.root], isFunction).flatMap((fn) =>
    parametersOf(fn).flatMap((parameter, position) => {
      if (!parameter.children.some(({ type }) => type === 'reference_modifier')) return [];
      return [[nameOf(file, fn).toLowerCase(), parameter.type === 'variadic_parameter' ? null : position] as const];
    }),
  );
}
