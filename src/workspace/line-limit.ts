/** Reads the longest line that a project allows from the text of its settings for ESLint, TSLint and EditorConfig. */
import path from 'node:path';
import picomatch from 'picomatch';
import { foldersUp, joinPath } from './paths.js';
import { findIn, prettierCodeConfigs, prettierDataConfigs, readEslintConfigs } from './style-tools.js';
import type { Workspace } from './workspace.js';

type Reader = Pick<Workspace, 'read'>;

export interface LineLimit {
  readonly width: number;
  readonly tabWidth: number;
  /** The name of the rule or setting. */
  readonly rule: string;
  /** The rule lets lines pass that match one of these. */
  readonly ignored: readonly RegExp[];
}

const IGNORED = {
  ignoreUrls: /\w:\/\/\S/,
  ignoreStrings: /^(?!\s*(?:\/[/*]|\*)).*(['"]).*\1/,
  ignoreTemplateLiterals: /^(?!\s*(?:\/[/*]|\*)).*`/,
  ignoreComments: /^\s*(?:\/[/*]|\*)/,
};
const AIRBNB = '[2, 100, 2, { ignoreUrls: true, ignoreStrings: true, ignoreTemplateLiterals: true }';

/** Returns the strictest limit for a file; null if it has none. */
export function findLineLimit(workspace: Reader, file: string): LineLimit | null {
  const limits = [readEslintLimit, readTslintLimit, readEditorLimit].flatMap((read) => read(workspace, file) ?? []);
  return limits.toSorted((a, b) => a.width - b.width)[0] ?? null;
}

export function readEslintLimit(workspace: Reader, file: string): LineLimit | null {
  for (const config of readEslintConfigs(workspace, file)) {
    const text = config.replace(/^[ \t]*(?:\/\/|#).*/gm, '');
    // The value is a list in brackets, a list of YAML, or a severity alone.
    const found = text.matchAll(
      /(?<![\w/-])((?:@?styl\w+\/(?:\w+\/)?)?max-len)['"]?\s*:\s*(\[[^\]]*|-.*(?:\s+(?:- |code:|tabWidth:|comments:|ignore[A-Z]).*)*|[^,\n]*)/g,
    );
    const settings = new Map([...found].map(([, rule = '', setting = '']) => [rule, setting]));
    const preset = /airbnb/.test(text) ? AIRBNB : /(?:config-|['" ])google\b/.test(text) ? '[2, 80, 2' : null;
    if (preset !== null && !settings.has('max-len')) settings.set('max-len', /prettier/.test(text) ? 'off' : preset);
    if (settings.size === 0) continue;
    const active = [...settings].find(([, setting]) => !/^[-[\s'"]*(?:off|0)\b/.test(setting));
    if (active === undefined) return null;
    const [rule, setting] = active;
    return toEslintLimit(rule, /\d\d|:/.test(setting) ? setting : (preset ?? setting));
  }
  return null;
}

function toEslintLimit(rule: string, setting: string): LineLimit {
  const option = (name: string): string | undefined => new RegExp(`\\b${name}['"]?\\s*:\\s*(\\w+)`).exec(setting)?.[1];
  const [, width, tabWidth] = /[,-]\s*(\d{2,})(?:\s*[,-]\s*(\d+))?/.exec(setting) ?? [];
  return {
    width: Number(option('code') ?? width) || 80,
    tabWidth: Number(option('tabWidth') ?? tabWidth) || 4,
    rule,
    ignored: Object.entries(IGNORED).flatMap(([name, pattern]) => (option(name) === 'true' ? pattern : [])),
  };
}

function readTslintLimit(workspace: Reader, file: string): LineLimit | null {
  if (!/\.tsx?$/.test(file)) return null;
  for (const folder of foldersUp(joinPath(file, '..'))) {
    const text = workspace.read(joinPath(folder, 'tslint.json')) ?? '';
    const preset = /tslint:(?:recommended|latest)/.test(text) && !/prettier/.test(text) ? '120' : undefined;
    const setting = /"max-line-length"\s*:\s*(\[[^\]]*|\{[^}]*|\w+)/.exec(text)?.[1] ?? preset;
    if (setting === undefined) continue;
    const width = /^\[?\s*false|"(?:off|none)"/.test(setting) ? undefined : /\d{2,}/.exec(setting)?.[0];
    return width === undefined ? null : { width: Number(width), tabWidth: 1, rule: 'max-line-length', ignored: [] };
  }
  return null;
}

function readEditorLimit(workspace: Reader, file: string): LineLimit | null {
  const folders = foldersUp(joinPath(file, '..'));
  let settings: Record<string, string> = {};
  for (const folder of folders) {
    const text = workspace.read(joinPath(folder, '.editorconfig')) ?? '';
    settings = { ...readSections(text, path.posix.relative(folder, file)), ...settings };
    if (/^\s*root\s*=\s*true/im.test(text)) break;
  }
  const width = Number(settings['max_line_length']);
  if (!(width > 0) || folders.some((folder) => setsPrintWidth(workspace, folder))) return null;
  const tabWidth = Number(settings['tab_width'] ?? settings['indent_size']) || 4;
  return { width, tabWidth, rule: 'max_line_length', ignored: [] };
}

/** Prettier's own setting overrides that of EditorConfig. */
function setsPrintWidth(workspace: Reader, folder: string): boolean {
  const config = findIn(workspace, folder, [...prettierDataConfigs, ...prettierCodeConfigs, 'package.json']);
  return config !== null && workspace.read(config)?.includes('printWidth') === true;
}

function readSections(text: string, file: string): Record<string, string> {
  const settings: Record<string, string> = {};
  let applies = false;
  for (const line of text.split('\n').map((each) => each.trim())) {
    const glob = /^\[(.+)\]$/.exec(line)?.[1]?.replace(/\*\*(?=\.)/, '**/*');
    if (glob !== undefined)
      applies = picomatch.isMatch(file, glob.includes('/') ? glob.replace(/^\/(?=.)/, '') : `**/${glob}`, {
        dot: true,
      });
    const [, key, value = ''] = /^(\w+)\s*=\s*(\w+)/.exec(line) ?? [];
    if (applies && key !== undefined) settings[key.toLowerCase()] = value;
  }
  return settings;
}
