/**
 * Recognizes the statements that concern the connection rather than the database: those that begin and end
 * transactions, and `PRAGMA foreign_keys`.
 *
 * @module
 */
import { firstWordOf, leadingTokensOf, withoutByteOrderMark } from '../../sqlite/statements/sql-tokens.ts'

export type Control =
  | { readonly type: 'begin'; readonly isReadOnly: boolean }
  | { readonly type: 'commit' | 'rollback' }
  /** `name` is in upper case, and without quotes. */
  | { readonly type: 'savepoint' | 'release' | 'rollback-to'; readonly name: string }
  | { readonly type: 'get-foreign-keys' }
  | { readonly type: 'set-foreign-keys'; readonly isOn: boolean }

/** Almost all statements begin like this, and need not be split into tokens. */
const ordinaryStart = /^\s*(?:select|insert|update|delete|with|create)/i

// The patterns match a statement's tokens, joined by spaces. A doubled quote splits a quoted name into two tokens.
const name =
  /[A-Z_\u0080-\uffff][\w$\u0080-\uffff]*|"[^"]*"(?: "[^"]*")*|'[^']*'(?: '[^']*')*|`[^`]*`(?: `[^`]*`)*|\[[^\]]*\]/
    .source
const transaction = `(?: TRANSACTION(?: (?!TO\\b)(?:${name}))?)?`
const begin = new RegExp(`^BEGIN(?: DEFERRED| IMMEDIATE| EXCLUSIVE| READONLY)?${transaction}$`)
const commit = new RegExp(`^(?:COMMIT|END)${transaction}$`)
const rollback = new RegExp(`^ROLLBACK${transaction}$`)
const savepointPatterns = [
  ['savepoint', new RegExp(`^SAVEPOINT (${name})$`)],
  ['release', new RegExp(`^RELEASE(?: SAVEPOINT)? (${name})$`)],
  ['rollback-to', new RegExp(`^ROLLBACK${transaction} TO(?: SAVEPOINT)? (${name})$`)],
] as const
const setting = `(?:[+-] )?(?:\\d\\w*|${name})`
const foreignKeys = new RegExp(
  `^PRAGMA (?:(?:${name}) \\. )?["'\`[]?FOREIGN_KEYS["'\`\\]]?(?: = (${setting})| \\( (${setting}) \\))?$`,
)

/** Returns undefined for any other statement. That includes a malformed one, so that SQLite reports the mistake. */
export function controlOf(sql: string): Control | undefined {
  if (ordinaryStart.test(sql)) return undefined

  const source = withoutByteOrderMark(sql)
  const { tokens, length } = leadingTokensOf(source)
  const hasSecondStatement = firstWordOf(source.slice(length)) !== undefined
  if (hasSecondStatement) return undefined

  const text = tokens.join(' ')

  // libSQL's clients write BEGIN TRANSACTION READONLY, in which SQLite would take the last word for a name.
  if (begin.test(text)) return { type: 'begin', isReadOnly: tokens.includes('READONLY') }
  if (commit.test(text)) return { type: 'commit' }
  if (rollback.test(text)) return { type: 'rollback' }

  for (const [type, pattern] of savepointPatterns) {
    const savepoint = pattern.exec(text)?.[1]
    if (savepoint !== undefined) return { type, name: unquoted(savepoint) }
  }

  const pragma = foreignKeys.exec(text)
  if (pragma === null) return undefined

  const value = pragma[1] ?? pragma[2]
  return value === undefined ? { type: 'get-foreign-keys' } : { type: 'set-foreign-keys', isOn: isOn(unquoted(value)) }
}

function unquoted(text: string): string {
  const quote = text.charAt(0)
  if (quote === '[') return text.slice(1, -1)
  return `"'\``.includes(quote) ? text.slice(1, -1).replaceAll(`${quote} ${quote}`, quote) : text
}

/** SQLite takes every value that it does not know as "off". */
function isOn(value: string): boolean {
  return ['ON', 'YES', 'TRUE'].includes(value) || Number(value.replace('+ ', '')) >= 1
}

/** Follows the statements of a transaction that SQL has begun, to tell which of them ends it. */
export class TransactionExtent {
  /** The open savepoints, from the outermost. A transaction that `BEGIN` has begun has an unnamed one first. */
  readonly #savepoints: (string | undefined)[]

  /** How the transaction has ended. */
  ending: 'commit' | 'rollback' | undefined

  /** `first` is the `BEGIN` or `SAVEPOINT` that has begun the transaction. */
  constructor(first: Control) {
    this.#savepoints = [first.type === 'savepoint' ? first.name : undefined]
  }

  /** Takes the next statement, and returns how it ends the transaction, or undefined if it does not. */
  follow(control: Control | undefined): 'commit' | 'rollback' | undefined {
    this.ending = this.#endingBy(control)
    return this.ending
  }

  #endingBy(control: Control | undefined): 'commit' | 'rollback' | undefined {
    if (control?.type === 'commit' || control?.type === 'rollback') return control.type
    if (control?.type === 'savepoint') this.#savepoints.push(control.name)
    if (control?.type !== 'release' && control?.type !== 'rollback-to') return undefined

    // SQLite refuses a name that is not open, and changes nothing.
    const index = this.#savepoints.lastIndexOf(control.name)
    if (index === -1) return undefined

    this.#savepoints.length = control.type === 'release' ? index : index + 1
    return this.#savepoints.length === 0 ? 'commit' : undefined
  }
}

export function beginsTransaction(control: Control): boolean {
  return control.type === 'begin' || control.type === 'savepoint'
}
