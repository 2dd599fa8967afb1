/**
 * Recognizes the statements that concern the connection rather than the database: those that begin and end
 * transactions, and `PRAGMA foreign_keys`.
 *
 * @module
 */
import { validPragmaOf, type Pragma } from '../../sqlite/statements/statement-kind.ts'
import { statementSpansIn } from '../../sqlite/statements/split-statements.ts'
import { firstTokensOf, type Token } from '../../sqlite/statements/sql-tokens.ts'
import { isOn } from '../../sqlite/statements/pragma-values.ts'

export type Control =
  | { readonly type: 'begin'; readonly isReadOnly: boolean }
  | { readonly type: 'commit' | 'rollback' }
  /** `name` is in upper case, and without quotes. */
  | { readonly type: 'savepoint' | 'release' | 'rollback-to'; readonly name: string }
  | { readonly type: 'get-foreign-keys' }
  | { readonly type: 'set-foreign-keys'; readonly isOn: boolean }

/** Almost all statements begin like this, and need not be split into tokens. */
const ordinaryStart = /^\s*(?:select|insert|update|delete|with|create)/i

/** None of the statements that control a transaction has this many tokens. */
const tokensMax = 10

// The patterns match a statement's tokens, joined by spaces. Each quoted token is replaced with `""`.
const name = /[A-Z_\u0080-\uffff][\w$\u0080-\uffff]*|""/.source
const transaction = `(?: TRANSACTION(?: (?!TO\\b)(?:${name}))?)?`
const begin = new RegExp(`^BEGIN(?: DEFERRED| IMMEDIATE| EXCLUSIVE| READONLY)?${transaction}$`)
const commit = new RegExp(`^(?:COMMIT|END)${transaction}$`)
const rollback = new RegExp(`^ROLLBACK${transaction}$`)
const savepointPatterns = [
  ['savepoint', new RegExp(`^SAVEPOINT (?:${name})$`)],
  ['release', new RegExp(`^RELEASE(?: SAVEPOINT)? (?:${name})$`)],
  ['rollback-to', new RegExp(`^ROLLBACK${transaction} TO(?: SAVEPOINT)? (?:${name})$`)],
] as const

/** Returns undefined for any other statement. That includes a malformed one, so that SQLite reports the mistake. */
export function controlOf(sql: string): Control | undefined {
  if (ordinaryStart.test(sql)) return undefined

  const pragma = validPragmaOf(sql)
  const control = pragma === undefined ? transactionControlOf(sql) : foreignKeysControlOf(pragma)
  return control === undefined || hasSecondStatement(sql) ? undefined : control
}

function transactionControlOf(sql: string): Control | undefined {
  const tokens = tokensOfShortStatement(sql)
  const words = tokens.map(({ word }) => (/^['"`[]./s.test(word) ? '""' : word))
  const text = words.join(' ')

  // libSQL's clients write BEGIN TRANSACTION READONLY, in which SQLite would take the last word for a name.
  if (begin.test(text)) return { type: 'begin', isReadOnly: words.includes('READONLY') }
  if (commit.test(text)) return { type: 'commit' }
  if (rollback.test(text)) return { type: 'rollback' }

  for (const [type, pattern] of savepointPatterns)
    if (pattern.test(text)) return { type, name: tokens.at(-1)?.name.toUpperCase() ?? '' }

  return undefined
}

function foreignKeysControlOf({ name: pragmaName, value }: Pragma): Control | undefined {
  if (pragmaName !== 'foreign_keys') return undefined
  return value === undefined ? { type: 'get-foreign-keys' } : { type: 'set-foreign-keys', isOn: isOn(value) }
}

/** Returns the tokens of the first statement, without its semicolon. Returns none if there are too many. */
function tokensOfShortStatement(sql: string): Token[] {
  const tokens = firstTokensOf(sql, tokensMax)

  const semicolonAt = tokens.findIndex(({ word }) => word === ';')
  if (semicolonAt !== -1) return tokens.slice(0, semicolonAt)
  return tokens.length < tokensMax ? tokens : []
}

function hasSecondStatement(sql: string): boolean {
  const [, second] = statementSpansIn(sql)
  return second !== undefined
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
