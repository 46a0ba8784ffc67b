/** What bundlers begin their output with: webpack, ncc, esbuild, Parcel, browserify, System.register of a bundle. */
const PROLOGUES = [
  /^\/\*{6}\/ /m,
  /__webpack_require__|webpackBootstrap|webpackUniversalModuleDefinition|webpackChunk|webpackJsonp/,
  /^var __create = Object\.create;\s*var __defProp = Object\.defineProperty;/m,
  /^var __getOwnPropNames = Object\.getOwnPropertyNames;\s*var __commonJS = /m,
  /\bparcelRequire[\w$]*\s*=/,
  /^\(function\(\)\{function r\(e,n,t\)\{function o\(|^\(function e\(t,n,r\)\{function s\(/,
];
const PROLOGUE_LENGTH = 3_000;
/** Nobody writes lines of this length, one after the other. */
const LONGEST_LINE = 300;
const SMALLEST = 3_000;

/** Why a script is the output of a build and not what people write; null: it is not, as far as one sees. */
export function builtBy(file: string, text: string): string | null {
  if (!/\.[cm]?js$/.test(file)) return null;
  if (/[.-]min\.[cm]?js$/.test(file)) return 'minified by its name';
  if (text.length < SMALLEST) return null;
  const beginning = text.slice(0, PROLOGUE_LENGTH);
  if (PROLOGUES.some((prologue) => prologue.test(beginning))) return 'what a bundler has put together';
  let lines = 1;
  for (let at = text.indexOf('\n'); at >= 0; at = text.indexOf('\n', at + 1)) lines += 1;
  const average = Math.round(text.length / lines);
  return average > LONGEST_LINE ? `minified: a line has ${average} characters on average` : null;
}
