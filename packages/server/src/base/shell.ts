import { printable } from 'synod/internal/core'
import { isExecutable } from './package-files.ts'

/** The first words of a printed command. A machine that runs the single executable may have no npm. */
export function invocation(): string {
  return isExecutable() ? 'synod' : 'npx synod'
}

/** Printed commands are for cmd.exe on Windows, and for a POSIX shell elsewhere. */
export function isForCmd(): boolean {
  // The playground prints commands too, and a browser has no `process`.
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
  if (printable(word) === word) return `'${word.replaceAll("'", String.raw`'\''`)}'`

  // Only printable ASCII, other than the quote and the backslash, stays as it is.
  const hexEscapes = (run: string): string => Buffer.from(run).toString('hex').replaceAll(/../g, '\\x$&')
  return `$'${word.replaceAll(/[^ -&(-[\]-~]+/g, hexEscapes)}'`
}

/** cmd.exe has no notation for control characters, so they are only made safe to print. */
function quotedForCmd(word: string): string {
  if (word === '') return '""'
  if (/^[\w@+=:,./-]+$/.test(word)) return word

  // cmd.exe expands %NAME% even inside quotes, so each percent sign stands outside them.
  return printable(word).replaceAll(/%|[^%]+/g, (part) => (part === '%' ? '^%' : inDoubleQuotes(part)))
}

/**
 * On Windows, each program splits its own command line, and treats backslashes as escapes if a quote follows them. So
 * those backslashes are doubled, also before the closing quote, and so is each quote in the text.
 */
function inDoubleQuotes(text: string): string {
  const escaped = text.replaceAll(/\\+(?="|$)/g, '$&$&').replaceAll('"', '""')
  return `"${escaped}"`
}
