/**
 * Finds the functions that take a parameter by reference, as `function add(array &$lines)` and `sort($lines)` do. A
 * call of one may change its argument, so a closure around that call has to capture the variable with `&`.
 */
import { oncePerObject } from '../../../../core/memo.js';
import { findAll, isFunction, nameOf, parametersOf, type PhpFile } from './nodes.js';
import { isTestFile, type PhpProject } from './project.js';
import type { TakesReference } from './variables.js';

/** Functions and methods of PHP, Doctrine and Symfony with a parameter by reference. */
const BUILT_IN =
  /^(?:array_(?:push|pop|shift|unshift|splice|walk|walk_recursive|multisort)|(?:[aku]|u[ak])?r?sort|nat(?:case)?sort|shuffle|reset|end|next|prev|preg_(?:match|match_all|replace|replace_callback|replace_callback_array|filter)|str_i?replace|(?:mb_)?parse_str|settype|similar_text|s?scanf|fscanf|exec|system|passthru|proc_open|is_callable|getimagesize\w*|flock|fsockopen|stream_s\w+|headers_sent|(?:openssl|sodium|pcntl|socket|apcu|curl_multi)_\w+|mb_(?:ereg\w*|convert_variables)|dns_get_\w+|getmxrr|bind_?(?:param|column|result)|setValue|[hsz]?scan)$/i;

/**
 * Returns a test for whether a function may take a reference, by its name alone. Capturing a variable by reference
 * without need is harmless; the opposite loses a value.
 */
export const referenceTakers = oncePerObject((project: PhpProject): TakesReference => {
  const marked = project
    .filesMentioning('&')
    .filter((path) => !isTestFile(path) && mayTake(project.text(path)))
    .flatMap((path) => project.file(path) ?? []);
  const names = new Set(marked.flatMap(takersIn));
  // A closure has no name, and neither has a call through a variable.
  if (names.has('__invoke')) names.add('');
  return (name) => BUILT_IN.test(name) || names.has(name.toLowerCase());
});

/**
 * Whether some code has a `&` before a variable, other than in `&&`, an assignment, a `foreach` or a closure's `use`.
 */
function mayTake(text: string): boolean {
  const mark = /&(?<!&&|=>? ?&| as &)\s*(?:\$|\.\.\.)/;
  return mark.test(text) && mark.test(text.replace(/\)\s*use\s*\([\w\s$&,]*\)/g, ''));
}

/** Returns the lower-case names of a file's functions that have a parameter by reference. */
function takersIn(file: PhpFile): readonly string[] {
  return findAll([file.root], isFunction)
    .filter((fn) => parametersOf(fn).some(({ children }) => children.some(({ type }) => type === 'reference_modifier')))
    .map((fn) => nameOf(file, fn).toLowerCase());
}
