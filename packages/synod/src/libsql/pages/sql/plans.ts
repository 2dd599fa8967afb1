/**
 * Finds out from SQLite's bytecode what can be promised about a statement before it runs. The bytecode includes views,
 * triggers, defaults and the actions of foreign keys. See https://sqlite.org/opcode.html.
 *
 * Statements that differ only in their literals share a plan, unless a literal could decide whether an index is used.
 * That is rarely wrong, and then costs only time. But `isStepwise` relies on no other text's plan.
 *
 * @module
 */
import type { DatabaseSync, SQLOutputValue } from 'node:sqlite'
import { additionsOf, type Additions } from '../../../sqlite/extensions.ts'
import type { SqlArguments } from '../../sql/contract.ts'
import { connectionSettings } from '../../../sqlite/statements/statement-kind.ts'
import { sqliteConstants } from '../../../sqlite/node-sqlite.ts'
import { scanTokens } from '../../../sqlite/statements/sql-tokens.ts'
import type { DatabaseFile } from '../file/database-file.ts'
import { finalize } from './finalize.ts'
import { cachedLengthMax, StatementCache } from './statement-cache.ts'
import { isLiteral, type Statement } from './statement.ts'
import { isStepwiseProgram, withLimitInText } from './stepwise.ts'
import { TableTrees } from './table-trees.ts'
import { dateFunctions, mayUseTimeZone } from './time-zone.ts'

export interface Plan {
  /** Whether its time depends only on its text and its parameters, and not on the size of any table. */
  readonly isShort: boolean
  /** Whether one text of this shape is stepwise. Only then is it worth planning another. */
  readonly mayBeStepwise: boolean
  /** Whether it optimizes an index, or asks whether foreign keys are on. A reader cannot run those. */
  readonly readsConnection: boolean
  /** Whether it begins a transaction, which `SELECT 1` does not. */
  readonly usesDatabase: boolean
  /** The functions that it calls. Undefined if it has no bytecode, or if SQLite refuses it. */
  readonly functions: ReadonlySet<string> | undefined
}

/** A row of EXPLAIN. */
interface Instruction extends Record<string, SQLOutputValue> {
  readonly addr: number
  readonly opcode: string
  readonly p1: number
  readonly p2: number
  readonly p4: string | null
  readonly p5: number
}

type PlannedFile = Pick<DatabaseFile, 'connect' | 'extensions'>

interface SchemaFacts {
  /** The root pages of SQLite's own tables, which are small. Each INSERT with AUTOINCREMENT scans one. */
  readonly smallTables: ReadonlySet<number>
  readonly usesTimeZone: boolean
  /** Whether a partial index, or one on an expression, has a literal that a statement must repeat to use it. */
  readonly hasIndexWithLiteral: boolean
  readonly trees: TableTrees
}

/** Each of these may visit every row of a table. */
const slowOpcodes = new Set(['Clear', 'Count', 'Destroy', 'IntegrityCk', 'SqlExec', 'VCreate', 'VDestroy', 'VFilter'])
const callOpcodes = new Set(['AggFinal', 'AggStep', 'Function', 'PureFunc'])
const slowPragmas = new Set(['foreign_key_check', 'incremental_vacuum', 'integrity_check', 'optimize', 'quick_check'])
/** OPFLAG_P2ISREG, which is set for a table that the statement itself creates. */
const rootIsInRegister = 0x10

const short: Plan = {
  isShort: true,
  mayBeStepwise: false,
  readsConnection: false,
  usesDatabase: true,
  functions: undefined,
}
/** For a statement that SQLite refuses, and for a pragma that concerns only its connection. */
const idle: Plan = { ...short, usesDatabase: false }
const slow: Plan = { ...short, isShort: false }

/** Whether planning this much text would keep the member busy for more than some tens of milliseconds. */
export function isTooLong(length: number, tokenCount: number): boolean {
  return length > 2 ** 20 || tokenCount > 20_000
}

/** The plans for one schema at a time. They come from a connection of their own, which runs nothing. */
export class Plans {
  private readonly file: PlannedFile
  /** Makes the file show the newest schema. */
  private readonly publish: () => void
  private db: DatabaseSync | undefined
  private schemaId: number | undefined
  private readonly withForeignKeys = new StatementCache<Plan>()
  private readonly withoutForeignKeys = new StatementCache<Plan>()
  /** Whether each text is stepwise. */
  private readonly stepwiseTexts = new StatementCache<boolean>()
  private schema: SchemaFacts | undefined
  private additions: Additions | undefined
  /** Whether the last statement that SQLite has prepared has a recursive query. */
  private isRecursive = false
  /** How often SQLite has asked the authorizer, which it does only while it prepares a statement. */
  private actions = 0

  constructor(file: PlannedFile, publish: () => void) {
    this.file = file
    this.publish = publish
  }

  /** Must be called first. */
  useSchema(schemaId: number): void {
    if (schemaId === this.schemaId) return
    this.schemaId = schemaId

    if (this.db?.isOpen === true) this.db.close()
    this.withForeignKeys.clear()
    this.withoutForeignKeys.clear()
    this.stepwiseTexts.clear()
    this.schema = undefined
  }

  of(statement: Statement, hasForeignKeys: boolean): Plan {
    const { kind, verb, pragma } = statement
    if (kind === 'none' || (pragma !== undefined && connectionSettings.has(pragma.name))) return idle
    if (pragma !== undefined) return slowPragmas.has(pragma.name) ? slow : short
    if (isTooLong(statement.sql.length, statement.tokenCount)) return slow
    if (kind !== 'query' && kind !== 'write' && kind !== 'schema') return verb === 'VACUUM' ? slow : short

    const { shape } = statement
    if (shape.length > cachedLengthMax || statement.columnChange !== undefined) return slow

    const key = this.facts?.hasIndexWithLiteral === true ? statement.sql : shape
    const plan = this.cached(key, statement, hasForeignKeys)
    const isCommand = plan.functions?.has(virtualUpdate) === true && statement.mentions.fullTextCommand
    return isCommand ? slow : plan
  }

  /** Whether a query is sure to be [stepwise](stepwise.ts) on a connection that has this schema, and no setting. */
  isStepwise(statement: Statement, values: SqlArguments, schemaId: number, hasForeignKeys: boolean): boolean {
    if (schemaId !== this.schemaId || !this.of(statement, hasForeignKeys).mayBeStepwise) return false

    const sql = withLimitInText(statement, values)
    return this.stepwiseTexts.get(sql) ?? this.stepwiseTexts.add(sql, this.isStepwiseText(sql))
  }

  private isStepwiseText(sql: string): boolean {
    const { connection: db } = this

    try {
      const { program, dependsOnValues } = this.bytecodeOf(db, sql)
      return !dependsOnValues && isStepwiseProgram(program)
    } catch {
      // The statement will report its error when it runs.
      return false
    }
  }

  /** Whether the result of a statement that SQLite accepts may depend on the time zone of the member that runs it. */
  usesTimeZone(statement: Statement, hasForeignKeys: boolean): boolean {
    if (statement.usesTimeZone) return true
    if (this.facts?.usesTimeZone === false) return false

    // Any date function may be the one from that definition. A plan of another text is not good enough here.
    const { functions } = this.cached(statement.sql, statement, hasForeignKeys)
    return dateFunctions.some((name) => functions?.has(name) !== false)
  }

  /** Whether a statement that SQLite accepts may use an extension, which another member may lack. */
  usesExtension(statement: Statement, hasForeignKeys: boolean): boolean {
    const { extensions } = this.file
    if (extensions.length === 0) return false

    // Any comparison may use a collation, and even a built-in virtual table may have an extension's tokenizer.
    this.additions ??= additionsOf(extensions)
    const { functions: added, hasCollations } = this.additions
    const { functions = new Set<string>() } = this.of(statement, hasForeignKeys)
    return hasCollations || [...functions].some((name) => name === virtualUpdate || added.has(name.toLowerCase()))
  }

  private cached(key: string, statement: Statement, hasForeignKeys: boolean): Plan {
    const cache = hasForeignKeys ? this.withForeignKeys : this.withoutForeignKeys
    return cache.get(key) ?? cache.add(key, this.explain(statement, hasForeignKeys))
  }

  /** Undefined if SQLite cannot read the schema. */
  get trees(): TableTrees | undefined {
    return this.facts?.trees
  }

  /** Undefined if SQLite cannot read the schema. */
  private get facts(): SchemaFacts | undefined {
    if (this.schema !== undefined) return this.schema

    const db = this.connection
    try {
      this.schema = factsOf(db)
    } catch {
      // Each statement will report that when it runs.
    }
    return this.schema
  }

  private get connection(): DatabaseSync {
    this.publish()
    if (this.db?.isOpen === true) return this.db

    const { SQLITE_RECURSIVE, SQLITE_OK } = sqliteConstants()
    this.db = this.file.connect({ readOnly: true })
    this.db.setAuthorizer((action) => {
      this.actions++
      this.isRecursive ||= action === SQLITE_RECURSIVE
      return SQLITE_OK
    })
    return this.db
  }

  private explain({ sql, mentions }: Statement, hasForeignKeys: boolean): Plan {
    const { facts, connection: db } = this
    if (facts === undefined) return short

    let program: Instruction[]
    try {
      db.exec(`PRAGMA foreign_keys = ${hasForeignKeys ? 'ON' : 'OFF'}`)

      this.isRecursive = false
      program = this.bytecodeOf(db, sql).program
    } catch {
      // The statement will report its error when it runs.
      return idle
    }

    const functions = functionsIn(program)
    return {
      isShort: !this.isRecursive && !visitsManyRows(program, facts),
      mayBeStepwise: isStepwiseProgram(program),
      readsConnection: functions.has('optimize') || mentions.connectionTable,
      usesDatabase: program.some(({ opcode }) => opcode === 'Transaction'),
      functions,
    }
  }

  /** Throws if SQLite refuses the statement. */
  private bytecodeOf(db: DatabaseSync, sql: string): { program: Instruction[]; dependsOnValues: boolean } {
    const explanation = db.prepare(`EXPLAIN ${sql}`)
    const actionsBefore = this.actions
    const program = explanation.all() as Instruction[]
    finalize(explanation)

    // SQLite prepares a statement again when it runs if a parameter's value may change the plan, as with a partial index.
    return { program, dependsOnValues: this.actions > actionsBefore }
  }
}

function factsOf(db: DatabaseSync): SchemaFacts {
  const sequence = db.prepare("SELECT rootpage FROM sqlite_master WHERE name = 'sqlite_sequence'").get()
  const rows = db.prepare('SELECT type, name, tbl_name, rootpage, sql FROM sqlite_master').all()
  const definitions = rows.map(({ type, sql }) => ({ type, sql: String(sql ?? '') }))

  return {
    smallTables: new Set([1, Number(sequence?.['rootpage'])]),
    usesTimeZone: definitions.some(({ sql }) => mayUseTimeZone(sql)),
    hasIndexWithLiteral: definitions.some(({ type, sql }) => type === 'index' && hasLiteral(sql)),
    trees: new TableTrees(rows),
  }
}

function hasLiteral(sql: string): boolean {
  for (const token of scanTokens(sql)) if (isLiteral(token)) return true
  return false
}

/** Stands for a write to a virtual table among a plan's functions. */
const virtualUpdate = 'VUpdate'

function functionsIn(program: readonly Instruction[]): Set<string> {
  const functions = new Set<string>()

  for (const { opcode, p4 } of program) {
    // The operand has the form `name(arguments)`.
    if (callOpcodes.has(opcode)) functions.add(p4?.split('(')[0] ?? '')
    if (opcode === virtualUpdate) functions.add(opcode)
  }
  return functions
}

/**
 * A loop over a table or an index may be long. One over a temporary list is not, because only such a loop or a recursive
 * query could put more into that list than the statement's text has.
 */
function visitsManyRows(program: readonly Instruction[], { smallTables }: SchemaFacts): boolean {
  const storedCursors = new Set<number>()
  let skipUntil = 0

  for (const { addr, opcode, p1: cursor, p2: target, p5: flags } of program) {
    // Each trigger follows as a program of its own.
    if (addr === 0) {
      storedCursors.clear()
      skipUntil = 0
    }

    // SQLite searches for the children of a new row only while some foreign key is violated.
    if (opcode === 'FkIfZero') skipUntil = Math.max(skipUntil, target)
    if (addr < skipUntil) continue

    // The target of these is a root page.
    const opens = opcode === 'OpenRead' || opcode === 'OpenWrite' || opcode === 'ReopenIdx'
    if (opens && smallTables.has(target) && (flags & rootIsInRegister) === 0) storedCursors.delete(cursor)
    else if (opens) storedCursors.add(cursor)

    const isLoop = opcode === 'Next' || opcode === 'Prev'
    if (slowOpcodes.has(opcode) || (isLoop && storedCursors.has(cursor))) return true
  }
  return false
}
