import { printable } from 'synod/internal/core'
import type { KeyValue } from 'synod/internal/store'
import { hexadecimal } from '../base/identity.ts'
import { displayWidth } from './display-width.ts'
import { asText, quotedBytes } from './key-text.ts'

// What commands print. Text may come from a cluster or a file, so it passes through `printable`, which replaces control
// characters with escapes before they reach the terminal.

/**
 * Settings for the case that standard output cannot be written, or that its reader closes it, as in
 * `synod get … | head`. A command sets them, and the program's handler for output errors consults them.
 */
export const reader = {
  /** Whether the command is pointless without a reader. If so, it exits when its output is closed. */
  needed: true,
  /**
   * Whether the command has already written to the cluster. If printing then fails, the write has still happened, so
   * the command must not exit with the code for "not applied".
   */
  hasWrittenToCluster: false,
}

/** Prints one JSON object on standard output. The escapes of `printable` are also JSON's, so no value changes. */
export function printJson(value: object): void {
  writeLine(printable(JSON.stringify(value)))
}

/** Prints each part, followed by a new line. A pipe or a file gets the exact bytes, and a terminal gets escapes. */
export function printBytes(...parts: readonly Uint8Array[]): void {
  if (process.stdout.isTTY) {
    for (const part of parts) printLine(asText(part) ?? quotedBytes(part))
    return
  }

  const newLine = Buffer.from('\n')
  process.stdout.write(Buffer.concat(parts.flatMap((part) => [part, newLine])))
}

/** Waits until the buffer of standard output has drained, if it is full, so that a slow reader slows the command. */
export async function printed(): Promise<void> {
  if (process.stdout.writableNeedDrain) await new Promise((resolve) => process.stdout.once('drain', resolve))
}

/** Escapes control characters, except for line feeds and tabs. */
export function printableLines(text: string): string {
  // Printable ASCII needs no escapes, and a call for each line of a long text would be slow.
  return text.replaceAll(/[^\n\t -~]+/g, (part) => printable(part))
}

/** Prints text on standard output, with control characters escaped. */
export function printLine(text: string): void {
  writeLine(printableLines(text))
}

/** A shorter text fits into one block of a new file, even with three bytes for each character. */
const longTextLength = 1000

function writeLine(text: string): void {
  if (text.length < longTextLength) return void process.stdout.write(`${text}\n`)

  // If the disk fills up during a write to a file, Node.js drops the rest silently. Only the next write fails.
  process.stdout.write(text)
  process.stdout.write('\n')
}

/** Prints text on standard error, with control characters escaped. */
export function printError(text: string): void {
  process.stderr.write(`${printableLines(text)}\n`)
}

/** Prints to standard error, so that scripts can still parse the output. */
export function printWarning(text: string): void {
  printError(`synod: warning: ${text}`)
}

/** A key with its value for JSON. */
export function keyValueJson(kv: KeyValue): object {
  return {
    ...named('key', kv.key),
    ...named('value', kv.value),
    createRevision: kv.createRevision,
    modRevision: kv.modRevision,
    version: kv.version,
    // The ID 0 means that the key has no lease.
    ...(kv.lease === 0n ? {} : { lease: hexadecimal(kv.lease) }),
  }
}

/** One JSON field for these bytes: `{ key: text }`, or `{ keyBase64: … }` if they are not UTF-8. */
export function named(name: string, bytes: Uint8Array): object {
  const text = asText(bytes)
  return text === undefined ? { [`${name}Base64`]: Buffer.from(bytes).toString('base64') } : { [name]: text }
}

/** A cell with more characters does not widen its column, because every other row would be padded to its length. */
const alignedLengthMax = 200

/** Columns as wide as their widest cell, two spaces apart. Control characters in cells are escaped. */
export function table(cells: readonly (readonly string[])[]): string {
  // A query may have a million rows, so this makes no array for each.
  const widths: number[] = []
  for (const row of cells) {
    for (let column = 0; column < row.length; column++)
      widths[column] = Math.max(widths[column] ?? 0, alignedWidthOf(printable(row[column] ?? '')) ?? 0)
  }

  return cells.map((row) => lineOf(row, widths)).join('\n')
}

function alignedWidthOf(cell: string): number | undefined {
  return cell.length > alignedLengthMax ? undefined : displayWidth(cell)
}

function lineOf(row: readonly string[], widths: readonly number[]): string {
  let line = ''

  for (let column = 0; column < row.length - 1; column++) {
    const cell = printable(row[column] ?? '')
    const width = widths[column] ?? 0
    line += cell + ' '.repeat(width - (alignedWidthOf(cell) ?? width) + 2)
  }
  return (line + printable(row.at(-1) ?? '')).trimEnd()
}
