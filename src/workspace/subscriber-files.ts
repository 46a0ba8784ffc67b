import path from 'node:path';
import { UsageError } from '../core/errors.js';
import type { Subscriber } from '../core/finding.js';
import { readTextFile } from './decode.js';
import { isObject, lineOfError, toObject } from './json.js';

const hint = "Create it in the subscribers' repository with 'outboxify scan --format json --output <file>'.";

/** Reads the subscribers from another repository's `scan --format json` output. `file` is relative to `root`, or absolute. */
export function readSubscriberFile(root: string, file: string): readonly Subscriber[] {
  const { schemaVersion, tool, root: scanned, subscribers } = toObject(parse(readText(root, file), file));
  const isOurs = toObject(tool)['name'] === 'outboxify';
  if (isOurs && typeof schemaVersion === 'number' && schemaVersion > 1)
    throw new UsageError(`The subscribers file '${file}' has schema version ${schemaVersion}; only 1 is supported.`, {
      code: 'bad-subscribers-file',
      hint: 'Upgrade outboxify in this project.',
      file,
    });
  if (!isOurs || schemaVersion !== 1 || !Array.isArray(subscribers))
    throw badFile(file, "is not the output of 'outboxify scan --format json'");
  if (scanned === root) throw badFile(file, 'is a scan of this project, not of another repository');
  return subscribers.map((entry: unknown, index) => toSubscriber(entry, index, file));
}

function readText(root: string, file: string): string {
  try {
    return readTextFile(path.resolve(root, file)).replace(/^\ufeff/, '');
  } catch (error) {
    const code = error instanceof Error && 'code' in error ? String(error.code) : String(error);
    if (code === 'EISDIR') throw badFile(file, 'is a folder');
    if (code !== 'ENOENT' && code !== 'ENOTDIR') throw badFile(file, `cannot be read (${code})`);
    throw badFile(file, `does not exist${path.isAbsolute(file) ? '' : ' (the path is relative to the project)'}`);
  }
}

function parse(text: string, file: string): unknown {
  if (text.trim() === '') throw badFile(file, 'is empty');
  try {
    return JSON.parse(text);
  } catch {
    throw badFile(file, `is not valid JSON (line ${lineOfError(text)})`);
  }
}

function isNameList(value: unknown): value is readonly string[] {
  return Array.isArray(value) && value.length > 0 && value.every((each) => typeof each === 'string');
}

/** A malformed entry is an error: skipping it would open a gate. */
function toSubscriber(entry: unknown, index: number, scanFile: string): Subscriber {
  const wrong = (field: string, expected: string): UsageError =>
    badFile(scanFile, `is damaged: 'subscribers[${index}]${field}' must be ${expected}`);
  if (!isObject(entry)) throw wrong('', 'an object');
  const { file, line, name, bus, destination, inbox, writes, idempotent, readsHeaders, jobs, inboxJobs, unread } =
    entry;
  if (typeof file !== 'string') throw wrong('.file', 'a string');
  if (typeof line !== 'number') throw wrong('.line', 'a number');
  if (typeof name !== 'string') throw wrong('.name', 'a string');
  if (typeof bus !== 'string') throw wrong('.bus', 'a string');
  if (typeof destination !== 'string' && destination !== null) throw wrong('.destination', 'a string or null');
  if (typeof inbox !== 'boolean') throw wrong('.inbox', 'true or false');
  if (typeof writes !== 'boolean') throw wrong('.writes', 'true or false');
  if (typeof idempotent !== 'string' && idempotent !== undefined) throw wrong('.idempotent', 'a string');
  if (jobs !== undefined && !isNameList(jobs)) throw wrong('.jobs', 'a list of one or more strings');
  if (inboxJobs !== undefined && !isNameList(inboxJobs)) throw wrong('.inboxJobs', 'a list of one or more strings');
  if (typeof unread !== 'string' && unread !== undefined) throw wrong('.unread', 'a string');
  return {
    file,
    line,
    name,
    bus,
    destination,
    ...(jobs === undefined ? {} : { jobs }),
    inbox: inbox && unread === undefined,
    ...(inboxJobs === undefined ? {} : { inboxJobs }),
    ...(unread === undefined ? {} : { unread }),
    writes,
    ...(idempotent === undefined ? {} : { idempotent }),
    // An earlier release did not say.
    ...(inbox || inboxJobs !== undefined ? { readsHeaders: readsHeaders === true } : {}),
    scanFile,
    // A scan file has no offsets. The line is enough to tell two subscribers of one file apart.
    span: { file, start: line, end: line },
  };
}

function badFile(file: string, problem: string): UsageError {
  return new UsageError(`The subscribers file '${file}' ${problem}.`, { code: 'bad-subscribers-file', hint, file });
}
