/**
 * The statements of the callers at the URL, each with what it means to its caller.
 *
 * @module
 */
import { chooseFrom, type Caller } from '../caller.ts'
import { append, appendAtOnce, selectState } from '../ledger.ts'
import type { UrlPlan } from './plan.ts'

export type Value = null | bigint | number | string | Uint8Array

type Setting = 'foreign_keys' | 'ignore_check_constraints' | 'recursive_triggers' | 'case_sensitive_like'

/**
 * A part of a connection's state. A statement that reports one gives its column this name. `temporary` names the stream
 * whose temporary table the connection has.
 */
export type Fact = 'rowid' | 'changes' | 'total_changes' | 'temporary' | Setting

/** In place of a value, undefined means that the client cannot know it. */
export type Facts = { [Name in Fact]?: string | undefined }

export type Meaning =
  | { readonly type: 'begin' | 'commit' | 'rollback' }
  | { readonly type: 'savepoint' | 'release' | 'rollback to'; readonly name: string }
  /** It appends an entry to the ledger. */
  | { readonly type: 'append'; readonly id: string }
  /** It reports the ledger's state. */
  | { readonly type: 'read' }
  /** It only has its `effects`. */
  | { readonly type: 'update' | 'setting' | 'temporary change' }
  /** It reports facts. */
  | { readonly type: 'facts' }
  /** It returns exactly these rows. */
  | { readonly type: 'values'; readonly rows: readonly (readonly Value[])[] }
  /** It violates a constraint, and succeeds only while the setting has this value. */
  | { readonly type: 'violation'; readonly setting: Setting; readonly value: string }
  /** It violates a foreign key that is checked only by the commit. */
  | { readonly type: 'deferred violation' }
  /** It drops a table to which other rows refer. */
  | { readonly type: 'rebuild' }
  | ExpectedFailure

export interface ExpectedFailure {
  readonly type: 'failure'
  /** The code in each style of errors. */
  readonly codes: { readonly synod: string; readonly sqld: string }
  /** A text that the message must contain. */
  readonly quotes?: string
  /** If it aborts its transaction, the later statements may fail with its error too. */
  readonly aborts?: boolean
}

export interface Statement {
  readonly sql: string
  readonly meaning: Meaning
  readonly args?: readonly Value[]
  /** The names of the parameters, if the arguments are passed by name. */
  readonly names?: readonly string[]
  /** What it changes in its connection. Every write has the fact `changes`. */
  readonly effects?: Facts
  /** It is sent by this number instead of its text. */
  readonly storedAs?: number
  readonly omitsRows?: boolean
}

export type Chooser = Pick<Caller, 'choose'>

const guardedRows = 5

/** The tables besides the ledger. May be run more than once. */
export function createUrlTables({ hasDeferredKey }: UrlPlan): string[] {
  const deferral = hasDeferredKey ? 'DEFERRABLE INITIALLY DEFERRED' : 'NOT DEFERRABLE'

  return [
    `CREATE TABLE IF NOT EXISTS guarded (id INTEGER PRIMARY KEY, note, level CHECK (level >= 0),
    parent REFERENCES guarded, later REFERENCES guarded ${deferral})`,
    `INSERT OR IGNORE INTO guarded (id) VALUES ${numbersUpTo(guardedRows)
      .map((id) => `(${id})`)
      .join(', ')}`,

    // A stream's temporary table hides this one, so a statement on the wrong connection finds another value.
    'CREATE TABLE IF NOT EXISTS own (id INTEGER PRIMARY KEY, temporary)',
    "INSERT OR IGNORE INTO own VALUES (1, 'none')",

    'CREATE TABLE IF NOT EXISTS large_ids (id INTEGER PRIMARY KEY)',

    'CREATE TABLE IF NOT EXISTS posts (id INTEGER PRIMARY KEY)',
    'CREATE TABLE IF NOT EXISTS comments (id INTEGER PRIMARY KEY REFERENCES posts ON DELETE CASCADE)',
    ...['posts', 'comments'].map((table) => `INSERT OR IGNORE INTO ${table} VALUES (1)`),
  ]
}

function numbersUpTo(last: number): number[] {
  return Array.from({ length: last }, (_, at) => at + 1)
}

export const initialFacts: Facts = {
  rowid: '0',
  changes: '0',
  total_changes: '0',
  temporary: 'none',
  foreign_keys: '1',
  ignore_check_constraints: '0',
  recursive_triggers: '0',
  case_sensitive_like: '0',
}

const unknownChanges: Facts = { changes: undefined }

export function isWrite({ effects = {} }: Statement): boolean {
  return 'changes' in effects
}

// Transactions

export function begin(random: Chooser): Statement {
  const sql = chooseFrom(random, ['BEGIN', 'BEGIN IMMEDIATE', 'begin deferred', 'BEGIN TRANSACTION READONLY'])
  return { sql, meaning: { type: 'begin' } }
}

export function commit(random: Chooser): Statement {
  return { sql: chooseFrom(random, ['COMMIT', 'COMMIT', 'END', '/* done */ commit']), meaning: { type: 'commit' } }
}

export const rollback: Statement = { sql: 'ROLLBACK', meaning: { type: 'rollback' } }

export function savepoint(type: 'savepoint' | 'release' | 'rollback to', name: string): Statement {
  return { sql: `${type.toUpperCase()} ${name}`, meaning: { type, name } }
}

// Writes

/** Returns a column that exceeds the smallest limit on a response, and may need more than a small message's memory. */
function padding(random: Chooser): string {
  return `zeroblob(${chooseFrom(random, [1500, 8000, 40_000])}) AS padding`
}

const appendQuietly = appendAtOnce.replace(/\s+RETURNING.*/, '')

/** A member may forward this write to the leader. */
export function shortAppend(random: Chooser, id: string): Statement {
  const sql = chooseFrom(random, [appendAtOnce, appendQuietly])
  return { ...appendInScript(id), sql, args: [id, 'append'], omitsRows: random.choose(10) === 0 }
}

/** Like `shortAppend`, with a large result. */
export function largeAppend(random: Chooser, id: string): Statement {
  return { ...shortAppend(random, id), sql: `${appendAtOnce}, ${padding(random)}` }
}

/** It runs on a thread, if the member has one. */
export function slowAppend(id: string): Statement {
  return { ...appendInScript(id), sql: append, args: [id, 'append'] }
}

/** It needs no arguments. */
export function appendInScript(id: string): Statement {
  const sql = appendQuietly.replace('?, ?', `'${id}', 'append'`)
  return { sql, meaning: { type: 'append', id }, effects: { changes: '1', rowid: undefined } }
}

/** A double cannot hold these rowids. */
function replaceRow(random: Chooser): Statement {
  const rowid = String(chooseFrom(random, [2n ** 53n + 1n, 2n ** 63n - 1n, 1n - 2n ** 63n]))
  return {
    sql: `REPLACE INTO large_ids VALUES (${rowid})`,
    meaning: { type: 'update' },
    effects: { changes: '1', rowid },
  }
}

export function update(random: Chooser): Statement {
  if (random.choose(6) === 0) return replaceRow(random)

  const count = random.choose(guardedRows + 1)
  const rows = count <= 1 ? `id = ${count}` : `id IN (${numbersUpTo(count).join(', ')})`
  const returning = random.choose(4) === 0 ? ' RETURNING id' : ''

  const sql = `UPDATE guarded SET note = ${random.choose(3)} WHERE ${rows}${returning}`
  return { sql, meaning: { type: 'update' }, effects: { changes: String(count) } }
}

/** It must be rolled back. */
export const dropForRebuild: Statement = {
  sql: 'DROP TABLE posts',
  meaning: { type: 'rebuild' },
  effects: unknownChanges,
}

export const deferredViolation: Statement = {
  sql: `UPDATE guarded SET later = 0 WHERE id = ${guardedRows}`,
  meaning: { type: 'deferred violation' },
  effects: { changes: '1' },
}

// Failures

function failing(sql: string, synod: string, sqld = synod, more: Partial<ExpectedFailure> = {}): Statement {
  const meaning: ExpectedFailure = { type: 'failure', codes: { synod, sqld }, ...more }
  return { sql, meaning, effects: unknownChanges }
}

const duplicateCodes = ['SQLITE_CONSTRAINT_PRIMARYKEY', 'SQLITE_CONSTRAINT'] as const

export const duplicateRow: Statement = failing('INSERT INTO guarded (id) VALUES (1)', ...duplicateCodes)

/** `unique` is a number that no other statement has, and under which the stream has never stored a text. */
export function failure(random: Chooser, unique: number): Statement {
  const quotes = `failure ${unique}.`

  // The first row must be undone, and the message quotes the invalid path.
  const twoRows = "INSERT INTO ledger (id, action) VALUES ('first row', 'discard'), (json_extract('{}', ?), 'discard')"
  const halfDone: Statement = {
    ...failing(twoRows, 'SQLITE_ERROR', 'SQLITE_UNKNOWN', { quotes }),
    args: [quotes],
    effects: { ...unknownChanges, rowid: undefined },
  }

  const discard = "INSERT INTO ledger (id, action, mark) VALUES (?, 'discard', ?)"
  return chooseFrom(random, [
    duplicateRow,
    halfDone,
    halfDone,
    failing('INSERT OR ROLLBACK INTO guarded (id) VALUES (1)', ...duplicateCodes, { aborts: true }),
    failing('DELETE FROM missing', 'SQLITE_ERROR', 'SQLITE_UNKNOWN', { quotes: 'no such table' }),
    failing('SELECT missing FROM guarded', 'SQLITE_ERROR', 'SQL_INPUT_ERROR', { quotes: 'no such column' }),
    failing('UPDATE guarded SET', 'SQLITE_ERROR', 'SQL_PARSE_ERROR'),
    failing("DELETE FROM own; INSERT INTO ledger (action) VALUES ('discard')", 'SQLITE_ERROR', 'SQL_MANY_STATEMENTS'),
    { ...failing(discard, 'ARGS_INVALID'), args: chooseFrom(random, [['one'], ['one', 'two', 'three']]) },
    { ...failing(discard, 'ARGS_INVALID'), args: ['one'], names: ['?1'] },
    { ...failing('', 'SQL_NOT_FOUND'), storedAs: unique },
  ])
}

// Queries

const withNumbers = (count: string): string =>
  `WITH RECURSIVE numbers (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM numbers LIMIT ${count})`

/** A script drops its rows, but they still take memory. Short blobs take the most. */
export function queryInScript(random: Chooser): Statement {
  const count = chooseFrom(random, ['25', '100', '100', '500'])
  return { sql: `${withNumbers(count)} SELECT x'' FROM numbers`, meaning: { type: 'values', rows: [] } }
}

export function read(random: Chooser): Statement {
  const selectLast = 'SELECT place, mark FROM ledger WHERE place = (SELECT max(place) FROM ledger)'
  return { sql: chooseFrom(random, [selectState, selectLast]), meaning: { type: 'read' } }
}

const shortValues: readonly Value[] = [
  null,
  -(2n ** 63n),
  2n ** 53n + 1n,
  0.5,
  3,
  1e300,
  '',
  'a "quoted"\nline \u{1F600}',
  'long '.repeat(150),
  new Uint8Array(0),
  Uint8Array.of(255),
  Uint8Array.of(0, 251, 255, 7, 8),
]

/** A server would not copy these in one piece. */
const longValues: readonly Value[] = [
  '"\u{1F600}\n\u00E4'.repeat(25_000),
  Uint8Array.from({ length: 100_001 }, (_, at) => at % 251),
]

/** Returns a statement whose whole result is known. */
export function values(random: Chooser): Statement {
  const anyValue = (): Value => {
    const candidates = random.choose(40) === 0 ? longValues : shortValues
    return candidates[random.choose(candidates.length)] ?? null
  }
  const args = [anyValue(), anyValue()]
  const names = [[':first', '$second'], ['first', 'second'], undefined][random.choose(3)]
  const echo = { meaning: { type: 'values', rows: [args] }, args, ...(names && { names }) } as const

  if (random.choose(4) === 0) return manyRows(random)
  if (random.choose(8) === 0) return specialFloats
  if (random.choose(2) === 0) return { ...echo, sql: 'SELECT :first, $second' }

  // The values may travel to the leader and back.
  const sql = 'UPDATE guarded SET note = 0 WHERE id = 1 RETURNING :first, $second'
  return { ...echo, sql, effects: { changes: '1' } }
}

const specialFloats: Statement = {
  sql: 'SELECT 9e999, -9e999, -0.0',
  meaning: { type: 'values', rows: [[Infinity, -Infinity, -0]] },
}

function manyRows(random: Chooser): Statement {
  const count = random.choose(20) === 0 ? 3000 : chooseFrom(random, [2, 20, 100])
  const text = `${random.choose(1000)} `.repeat(40)

  const sql = `${withNumbers('?')} SELECT n, ? FROM numbers`
  const rows = numbersUpTo(count).map((number) => [BigInt(number), text])
  return { sql, meaning: { type: 'values', rows }, args: [BigInt(count), text] }
}

// The connection's state

function reporting(sql: string): Statement {
  return { sql, meaning: { type: 'facts' } }
}

/** Another member or another connection may run a write, and must then have the stream's state too. */
function reportingInWrite(fact: Fact, expression: string): Statement {
  const sql = `UPDATE guarded SET note = ${expression} WHERE id = 1 RETURNING note AS ${fact}`
  return { ...reporting(sql), effects: { changes: '1' } }
}

export const selectCounters: Statement = reporting(
  'SELECT last_insert_rowid() AS rowid, changes() AS changes, total_changes() AS total_changes',
)

export function counters(random: Chooser): Statement {
  const writes = [reportingInWrite('rowid', 'last_insert_rowid()'), reportingInWrite('changes', 'changes()')]
  return random.choose(2) === 0 ? selectCounters : chooseFrom(random, writes)
}

const reportedSettings: readonly Setting[] = ['foreign_keys', 'ignore_check_constraints', 'recursive_triggers']

/** SQLite accepts this for "on", but a member may be unable to pass it to another. */
export const unusualValue = "'1.0'"

const changedSettings: readonly Setting[] = [...reportedSettings, 'foreign_keys', 'case_sensitive_like']

export function changeSetting(random: Chooser, name: Setting = chooseFrom(random, changedSettings)): Statement {
  const isDefault = random.choose(5) < 2
  const isOn = isDefault === (initialFacts[name] === '1')

  const text = isOn ? chooseFrom(random, ['ON', '1', name === 'recursive_triggers' ? unusualValue : 'yes']) : 'OFF'
  const effects = { [name]: isOn ? '1' : '0' }
  return { sql: `PRAGMA ${name} = ${text}`, meaning: { type: 'setting' }, effects }
}

/** Returns a statement that reports a setting, or whose success depends on one. */
export function useSetting(random: Chooser): Statement {
  const violation = (change: string, setting: Setting, value: string): Statement => ({
    sql: `UPDATE guarded SET ${change} WHERE id = ${guardedRows}`,
    meaning: { type: 'violation', setting, value },
    effects: { changes: '1' },
  })

  return chooseFrom(random, [
    reporting(`PRAGMA ${chooseFrom(random, reportedSettings)}`),
    reporting("SELECT 'a' NOT LIKE 'A' AS case_sensitive_like"),
    reportingInWrite('case_sensitive_like', "'a' NOT LIKE 'A'"),
    violation('parent = 0', 'foreign_keys', '0'),
    violation('parent = 0', 'foreign_keys', '0'),
    violation('level = -1', 'ignore_check_constraints', '1'),
  ])
}

/** Every stream's table has the same name, and says which stream has created it. */
export function useTemporaryTable(random: Chooser, stream: string): Statement {
  const change = (sql: string, temporary: string): Statement => ({
    sql,
    meaning: { type: 'temporary change' },
    effects: { ...unknownChanges, temporary },
  })

  const create = change(`CREATE TEMP TABLE IF NOT EXISTS own AS SELECT 1 AS id, '${stream}' AS temporary`, stream)
  const drop = change('DROP TABLE IF EXISTS temp.own', 'none')
  const select = reporting('SELECT temporary FROM own')
  const touch = { ...reporting('UPDATE own SET id = 1 WHERE id = 1 RETURNING temporary'), effects: { changes: '1' } }
  const touchAndPad = { ...touch, sql: `${touch.sql}, ${padding(random)}` }
  const copy = reportingInWrite('temporary', '(SELECT temporary FROM own WHERE id = 1)')
  return chooseFrom(random, [create, create, create, drop, select, select, touch, touchAndPad, touchAndPad, copy])
}
