import { printable } from 'synod/internal/core'
import { isExecutable } from './package-files.ts'

/**
 * How a printed command should call Synod. The single executable is called directly, since its machine may lack npm.
 */
export function invocation(): string {
  return isExecutable() ? 'synod' : 'npx synod'
}

/** Printed commands are for cmd.exe on Windows, and for a POSIX shell elsewhere. */
export function isForCmd(): boolean {
  // This code also runs in the browser, where there is no `process`.
  return 'process' in globalThis && process.platform === 'win32'
}

/** Quotes a word for the system's shell, so that it can be printed and pasted. */
export function quoted(word: string): string {
  return isForCmd() ? quotedForCmd(word) : quotedForPosix(word)
}

/** The command that sets an environment variable. */
export function exportCommand(name: string, value: string): string {
  if (!isForCmd()) return `export ${name}=${quoted(value)}`
  // In cmd.exe, quotes would become part of the value, so each special character is escaped with ^ instead.
  return `set ${name}=${value.replaceAll(/["%&()<>^|]/g, '^$&')}`
}

/** Writes one command on several lines. */
export function continuedLines(lines: readonly string[]): string {
  const continuation = isForCmd() ? '^' : '\\'
  return lines.join(` ${continuation}\n    `)
}

/** Leaves a plain word as it is, and puts others in single quotes. One with control characters is written as `$'…'`. */
function quotedForPosix(word: string): string {
  if (/^[\w@%+=:,./-]+$/.test(word)) return word

  // `printable` changes only text that has control characters. Inside single quotes, a quote is written as '\''.
  if (printable(word) === word) return `'${word.replaceAll("'", String.raw`'\''`)}'`

  // Write each byte as \xNN, except those of printable ASCII. The pattern's three ranges go from the space to the
  // tilde, and leave out the quote and the backslash, which need escaping too.
  const needsEscape = /[^ -&(-[\]-~]+/g
  const hexEscapes = (characters: string): string => Buffer.from(characters).toString('hex').replaceAll(/../g, '\\x$&')
  return `$'${word.replaceAll(needsEscape, hexEscapes)}'`
}

/** cmd.exe has no notation for control characters, so they are only made safe to print. */
function quotedForCmd(word: string): string {
  if (word === '') return '""'
  if (/^[\w@+=:,./-]+$/.test(word)) return word

  // cmd.exe expands %NAME% even inside quotes. So each percent sign is escaped with ^, and only the parts between the
  // percent signs are quoted.
  return printable(word).replaceAll(/%|[^%]+/g, (part) => (part === '%' ? '^%' : inDoubleQuotes(part)))
}

/**
 * Puts text in double quotes, following the rules by which Windows programs split their command line. A quote in the
 * text is doubled. Backslashes are escapes only directly before a quote, so they are doubled there, and also at the end
 * of the text, where the closing quote will follow.
 */
function inDoubleQuotes(text: string): string {
  const escaped = text.replaceAll(/\\+(?="|$)/g, '$&$&').replaceAll('"', '""')
  return `"${escaped}"`
}
