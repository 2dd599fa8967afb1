/**
 * A _baton_ is the text that each response gives the client for its stream's next request. It has the state of the
 * stream's connection, so any member can continue. The client can forge one, so it carries no SQL and no address, and
 * grants nothing that statements could not do. See "Batons" in docs/contribute/formats.md.
 *
 * @module
 */
import { isInstance, Malformed, type NodeId } from '../../core/index.ts'
import { initialSessionState, type SessionState } from '../sql/session.ts'
import { connectionSettings, parsePragma } from '../../sqlite/statements/statement-kind.ts'
import { scanTokens } from '../../sqlite/statements/sql-tokens.ts'
import { int64In, objectIn, textIn, type JsonObject } from './json-fields.ts'

/** What another member needs to continue a stream, or to answer for one that is lost. */
export interface StreamState {
  readonly session: SessionState
  readonly hasForeignKeys: boolean
  readonly isInTransaction: boolean
  /** Whether a RELEASE or a stored text may end the transaction, which a request alone would not show. */
  readonly mayEndUnseen: boolean
  /** Whether the last statement has failed. A ROLLBACK then succeeds even without a transaction. */
  readonly hasFailed: boolean
}

/** Names a stream in the memory of one member, its _owner_. The key is random, and valid for one request. */
export interface Place {
  readonly owner: NodeId
  readonly key: string
}

export interface Baton extends StreamState {
  /** Undefined if the state is all that there is to the stream. */
  readonly place: Place | undefined
}

/** Stands for the absence of a baton, with which a client begins a stream. */
export const firstBaton: Baton = {
  session: initialSessionState,
  hasForeignKeys: true,
  isInTransaction: false,
  mayEndUnseen: false,
  hasFailed: false,
  place: undefined,
}

const version = 1
const lengthMax = 2000
/** The value of a setting becomes part of a pragma that runs without any check. */
const settingForm = /^[+-]?\w{1,20}$/

/** Whether a baton can carry these settings. It cannot if one has an unusual value, which SQLite accepts too. */
export function fitsIntoBaton({ settings }: SessionState): boolean {
  return settings.size === 0 || settingValuesOf(settings).length === settings.size
}

function settingValuesOf(settings: SessionState['settings']): (readonly [name: string, value: string])[] {
  const all = Array.from(settings, ([name, sql]) => [name, parsePragma(scanTokens(sql)).value ?? ''] as const)
  return all.filter(([, value]) => settingForm.test(value))
}

/** Fields that have their default are undefined, and so left out. */
export function encodeBaton({ session, place, ...flags }: Baton): string {
  const counters = [session.lastInsertRowid, session.changes, session.totalChanges]

  const fields = {
    v: version,
    counters: counters.some((counter) => counter !== 0n) ? counters.join(' ') : undefined,
    settings: session.settings.size > 0 ? Object.fromEntries(settingValuesOf(session.settings)) : undefined,
    noForeignKeys: !flags.hasForeignKeys || undefined,
    inTransaction: flags.isInTransaction || undefined,
    mayEndUnseen: flags.mayEndUnseen || undefined,
    failed: flags.hasFailed || undefined,
    ...place,
  }
  return Buffer.from(JSON.stringify(fields)).toString('base64url')
}

/**
 * Finds the baton in a request's body, or in its beginning, without parsing that. Returns `firstBaton` if it sees none.
 * Unusual JSON can mislead it, so the result may decide where and when a message runs, but not what it does.
 */
export function peekBaton(body: Uint8Array): Baton {
  const bytes = Buffer.from(body.buffer, body.byteOffset, body.length)
  const key = positionOfKey(bytes)
  const field = key === -1 ? '' : bytes.toString('latin1', key, key + 2 * lengthMax)
  const text = /^"baton"\s*:\s*"([^"]*)"/.exec(field)?.[1]

  try {
    return text === undefined ? firstBaton : decodeBaton(text)
  } catch (error) {
    // The parser reports this.
    if (error instanceof Malformed) return firstBaton
    throw error
  }
}

const space = 0x20
const colon = 0x3a

/** An argument before the baton may have the same text as its key. */
function positionOfKey(json: Buffer): number {
  const key = '"baton"'

  for (let start = json.indexOf(key); start !== -1; start = json.indexOf(key, start + key.length)) {
    let next = start + key.length
    while (next < json.length && json.readUInt8(next) <= space) next++
    if (json[next] === colon) return start
  }
  return -1
}

/** Throws `Malformed`. */
export function decodeBaton(text: string): Baton {
  try {
    return batonIn(text)
  } catch (cause) {
    if (!(cause instanceof Malformed || isInstance(cause, SyntaxError))) throw cause
    throw new Malformed('the baton is not from a member of this release: open a new connection', { cause })
  }
}

function batonIn(text: string): Baton {
  if (text.length > lengthMax) throw new Malformed('it is too long')

  const fields = objectIn(JSON.parse(Buffer.from(text, 'base64url').toString()), 'it')
  if (fields['v'] !== version) throw new Malformed('it has another version')

  return {
    session: { settings: settingsIn(fields), ...countersIn(fields) },
    hasForeignKeys: fields['noForeignKeys'] !== true,
    isInTransaction: fields['inTransaction'] === true,
    mayEndUnseen: fields['mayEndUnseen'] === true,
    hasFailed: fields['failed'] === true,
    place: 'key' in fields ? { owner: textIn(fields['owner'], 'owner'), key: textIn(fields['key'], 'key') } : undefined,
  }
}

function countersIn({ counters = '0 0 0' }: JsonObject): Omit<SessionState, 'settings'> {
  const [rowid, changes, totalChanges] = textIn(counters, 'counters').split(' ')

  const countIn = (text: string | undefined): bigint => {
    const count = int64In(text, 'a count')
    if (count < 0n) throw new Malformed('a count is negative')
    return count
  }
  return { lastInsertRowid: int64In(rowid, 'a rowid'), changes: countIn(changes), totalChanges: countIn(totalChanges) }
}

function settingsIn({ settings }: JsonObject): SessionState['settings'] {
  // Any other map would make a connection prepare all its statements again.
  if (settings === undefined) return initialSessionState.settings

  const pragmas = new Map<string, string>()
  for (const [name, given] of Object.entries(objectIn(settings, 'settings'))) {
    const value = textIn(given, 'a setting')
    if (!connectionSettings.has(name) || !settingForm.test(value)) throw new Malformed('it has an unknown setting')

    // In quotes, even a keyword is a valid value.
    pragmas.set(name, `PRAGMA ${name} = '${value}'`)
  }
  return pragmas
}
