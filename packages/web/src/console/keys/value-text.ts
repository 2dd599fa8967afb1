// Converts stored values to the text that the console shows and edits.

import { textOf } from '../bytes.ts'
import { prettyJson, compactJson, isJson } from './json-text.ts'

/** A value as it appears in a text area. `restore` converts it back, and preserves the unedited parts. */
export interface EditableText {
  readonly text: string
  restore(edited: string): string
}

/** Returns the value as text, or undefined if it is binary. */
export function valueText(value: Uint8Array): string | undefined {
  const text = textOf(value)
  if (text === undefined) return undefined

  // Tabs and line breaks are the only control characters that text may contain. In the pattern, `\P{Cc}` is any
  // character that is not a control character.
  const hasOtherControlCharacter = /[^\P{Cc}\t\n\r]/u.test(text)
  return hasOtherControlCharacter ? undefined : text
}

/**
 * Whether the text is a JSON object or array without white space between its tokens. Trailing white space is allowed,
 * because many encoders end their output with a line break.
 */
function isCompactJson(text: string): boolean {
  return /^[[{]/.test(text) && isJson(text) && compactJson(text) === text.trimEnd()
}

/**
 * Prepares a value for editing in a text area, so that saving changes nothing but what the user has edited.
 *
 * Compact JSON is pretty-printed for editing, and made compact again when it is saved. Line endings need care too,
 * because a text area turns them all into `\n`. If they are all CRLF, they are converted back. If they are mixed, they
 * could not be restored, so this returns undefined, and the value cannot be edited.
 */
export function editable(text: string): EditableText | undefined {
  if (isCompactJson(text)) {
    const ending = text.slice(text.trimEnd().length)
    return { text: prettyJson(text), restore: (edited) => (isJson(edited) ? compactJson(edited) + ending : edited) }
  }

  if (!text.includes('\r')) return { text, restore: (edited) => edited }

  // The original can be restored only if every line ends in CRLF.
  const shown = text.replaceAll('\r\n', '\n')
  const restore = (edited: string): string => edited.replaceAll('\n', '\r\n')
  return !shown.includes('\r') && restore(shown) === text ? { text: shown, restore } : undefined
}

/**
 * Formats a value for display. Compact JSON is pretty-printed. Unicode's bidirectional controls are escaped, because
 * they would make the text appear in a different order than it is stored.
 */
export function readable(text: string): string {
  const shown = isCompactJson(text) ? prettyJson(text) : text
  return shown.replaceAll(/[\u202a-\u202e\u2066-\u2069]/g, (control) => `\\u${control.charCodeAt(0).toString(16)}`)
}

const rowBytes = 8

/** Formats a hex dump that is narrow enough for a phone. */
export function hexRows(value: Uint8Array): string {
  const rows: string[] = []
  for (let at = 0; at < value.length; at += rowBytes) {
    const row = [...value.subarray(at, at + rowBytes)]
    const digits = row.map((byte) => byte.toString(16).padStart(2, '0')).join(' ')
    const text = row.map((byte) => (byte >= 0x20 && byte < 0x7f ? String.fromCharCode(byte) : '·')).join('')
    rows.push(`${at.toString(16).padStart(4, '0')}  ${digits.padEnd(3 * rowBytes - 1)}  ${text}`)
  }
  return rows.join('\n')
}
