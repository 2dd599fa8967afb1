import { present } from 'synod/internal/core'
import { weightedNames, type Weights } from '../../weights.ts'
import { chooseFrom } from '../caller.ts'
import type { Mix, RequestKind, StatementKind } from './plan.ts'
import * as sql from './statements.ts'
import type { Chooser, Statement } from './statements.ts'
import type { Condition, Message, Request, Step } from './wire.ts'

/** What a client knows of its stream when it composes a message. */
export interface Situation {
  readonly stream: string
  /** The open savepoints, from the outermost. It is empty outside a transaction, and a BEGIN counts as one without a name. */
  readonly savepoints: readonly (string | undefined)[]
  /** The stored statements, by their number. */
  readonly stored: ReadonlyMap<number, Statement>
  readonly hasDeferredKey: boolean
  readonly newWriteId: () => string
  /** Returns a number that no other statement or stored text has. */
  readonly newNumber: () => number
}

type OrdinaryKind = Exclude<StatementKind, 'begin' | 'savepoint'>

/** These begin a transaction of their own. */
const beginningKinds = new Set<RequestKind>([
  'beginning',
  'atomic batch',
  'irregular transaction',
  'failing transaction',
  'rebuild',
])

const isInTransaction: Condition = { type: 'not', cond: { type: 'is_autocommit' } }

/** Composes one random message. It would make sense to SQLite if all its statements that can succeed did so. */
export class Composer {
  private readonly random: Chooser
  private readonly mix: Mix
  private readonly situation: Situation
  private readonly requests: Request[] = []
  private readonly savepoints: (string | undefined)[]
  private readonly stored: Map<number, Statement>
  /** Set once the client needs the response before it can go on. */
  private isComplete = false

  constructor(random: Chooser, mix: Mix, situation: Situation) {
    this.random = random
    this.mix = mix
    this.situation = situation
    this.savepoints = [...situation.savepoints]
    this.stored = new Map(situation.stored)
  }

  /** If it `isLast`, the message closes its stream, unless it leaves a transaction open on purpose. */
  compose({ isLast }: { isLast: boolean }): Message {
    const { random, requests } = this

    if (this.mix.storesControls && this.stored.size === 0) {
      this.store(sql.begin(random))
      this.store(sql.commit(random))
    }

    const count = chooseFrom(random, [1, 1, 1, 2, 3, 5])
    for (let left = count; left > 0 && !this.isComplete; left--) this.addRequest(weighted(random, this.mix.requests))

    // A write's own result does not show what it has left in its connection.
    if (!this.isComplete && random.choose(5) === 0) requests.push({ type: 'execute', statement: sql.selectCounters })

    if (isLast && !this.isComplete && this.savepoints.length > 0 && random.choose(2) === 0) this.addEnding()

    const mayClose = this.savepoints.length === 0 || random.choose(8) === 0
    if (isLast && mayClose) requests.push({ type: 'close' })

    const isCursor = requests.length === 1 && requests[0]?.type === 'batch' && random.choose(2) === 0
    return { endpoint: isCursor ? 'cursor' : 'pipeline', requests }
  }

  private addRequest(kind: RequestKind): void {
    const { random, requests } = this

    if (beginningKinds.has(kind) && this.savepoints.length > 0) return this.addEnding()

    switch (kind) {
      case 'statement':
        return void requests.push({ type: 'execute', statement: this.loneStatement() })
      case 'plain batch':
        return void requests.push({ type: 'batch', steps: this.several(() => ({ statement: this.anyStatement() })) })
      case 'conditional batch':
        return void requests.push({ type: 'batch', steps: this.conditionalSteps() })
      case 'atomic batch':
        return void requests.push({
          type: 'batch',
          steps: this.atomicSteps(this.atomicBody()),
        })
      case 'irregular transaction':
        return void requests.push({ type: 'batch', steps: this.irregularSteps() })
      case 'beginning':
        return this.addBeginning()
      case 'failing transaction':
        return this.addFailingTransaction()
      case 'rebuild':
        return this.addRebuild()
      case 'script':
        return void requests.push({ type: 'sequence', script: this.script() })
      case 'stored text':
        return this.addStoredText()
      case 'description': {
        // None of these may take effect.
        const append = sql.shortAppend(random, this.situation.newWriteId())
        const statements = [sql.changeSetting(random), append, sql.read(random), sql.rollback]
        return void requests.push({ type: 'describe', statement: chooseFrom(random, statements) })
      }
      case 'autocommit':
        return void requests.push({ type: 'get_autocommit' })
    }
  }

  private several<Item>(create: (index: number) => Item): Item[] {
    return Array.from({ length: 1 + this.random.choose(4) }, (_, index) => create(index))
  }

  // Statements

  private loneStatement(): Statement {
    const statement = this.anyStatement()
    return this.savepoints.length === 0 ? this.mayDefer(statement) : statement
  }

  /** A member may run these statements several times, or elsewhere. The first shows the state in which they begin. */
  private atomicBody(): Statement[] {
    const probes = this.random.choose(2) === 0 ? [sql.counters(this.random)] : []
    return [...probes, ...this.several(() => this.mayDefer(this.ordinary()))]
  }

  /** Lets some violations show only at the commit. That must be part of the same request, and end the transaction. */
  private mayDefer(statement: Statement): Statement {
    const canDefer = this.situation.hasDeferredKey && statement.meaning.type === 'violation'
    return canDefer && this.random.choose(3) === 0 ? sql.deferredViolation : statement
  }

  private anyStatement(): Statement {
    const { random, savepoints } = this
    const isOpen = savepoints.length > 0
    const kind = weighted(random, this.mix.statements)

    if (isOpen && (kind === 'begin' || random.choose(6) === 0)) return this.byNumber(this.end())
    if (kind === 'begin') return this.byNumber(this.begin())
    if (kind === 'savepoint' || (isOpen && random.choose(6) === 0)) return this.byNumber(this.savepoint())

    // Programs also end a transaction that they do not have.
    if (!isOpen && random.choose(40) === 0) return chooseFrom(random, [sql.rollback, sql.commit(random)])
    return this.byNumber(this.ordinary(kind))
  }

  private begin(): Statement {
    this.savepoints.push(undefined)
    return sql.begin(this.random)
  }

  private end(): Statement {
    const { random } = this
    const [outermost] = this.savepoints.splice(0)

    // A member cannot see what a stored text does, if it has lost the stream.
    const isStored = ([number, { meaning }]: [number, Statement]): boolean =>
      meaning.type === 'commit' && this.situation.stored.has(number)
    const [, storedCommit] = [...this.stored].find(isStored) ?? []

    if (random.choose(4) === 0) return sql.rollback
    if (storedCommit !== undefined) return storedCommit
    return outermost !== undefined && random.choose(4) > 0 ? sql.savepoint('release', outermost) : sql.commit(random)
  }

  private savepoint(): Statement {
    const { random, savepoints } = this
    const at = random.choose(savepoints.length)
    const name = savepoints[at]

    if (name === undefined || random.choose(4) === 0) {
      const newName = `level${savepoints.length}`
      savepoints.push(newName)
      return sql.savepoint('savepoint', newName)
    }

    const isReleased = random.choose(3) === 0
    savepoints.length = isReleased ? at : at + 1
    return sql.savepoint(isReleased ? 'release' : 'rollback to', name)
  }

  private ordinary(kind: StatementKind = weighted(this.random, this.mix.statements)): Statement {
    const { random, situation } = this

    const creators: Record<OrdinaryKind, () => Statement> = {
      'short append': () => sql.shortAppend(random, situation.newWriteId()),
      'slow append': () => sql.slowAppend(situation.newWriteId()),
      'large append': () => sql.largeAppend(random, situation.newWriteId()),
      read: () => sql.read(random),
      failure: () => sql.failure(random, situation.newNumber()),
      update: () => sql.update(random),
      counters: () => sql.counters(random),
      setting: () => (random.choose(3) === 0 ? sql.changeSetting(random) : sql.useSetting(random)),
      'temporary table': () => sql.useTemporaryTable(random, situation.stream),
      values: () => sql.values(random),
    }
    return creators[kind === 'begin' || kind === 'savepoint' ? 'short append' : kind]()
  }

  // Stored texts

  /** Refers to the statement's text by its number, if the stream has stored it. */
  private byNumber(statement: Statement): Statement {
    const { type } = statement.meaning
    const isSame = ([, { sql: text }]: [number, Statement]): boolean => text === statement.sql

    // Storing may fail, and the server would then not know that the missing text was meant to begin or end a transaction.
    const isControl = ['begin', 'commit', 'rollback', 'savepoint', 'release', 'rollback to'].includes(type)
    const known = [...this.stored].filter(([number]) => !isControl || this.situation.stored.has(number))

    const [storedAs] = known.find(isSame) ?? []
    return storedAs === undefined ? statement : { ...statement, storedAs }
  }

  private addStoredText(): void {
    const { random, requests, stored } = this

    if (stored.size > 0 && random.choose(4) === 0) {
      const id = chooseFrom(random, [...stored.keys()])
      stored.delete(id)
      return void requests.push({ type: 'close_sql', id })
    }

    // As with a prepared statement, the text is stored directly before its first use.
    const ordinary = this.ordinary()
    const usesIt = ordinary.storedAs === undefined && random.choose(2) === 0
    const controls = [
      sql.begin(random),
      sql.commit(random),
      sql.commit(random),
      sql.rollback,
      sql.savepoint('release', 'level0'),
    ]
    const statement = usesIt ? ordinary : chooseFrom(random, controls)

    const id = this.store(statement)
    if (usesIt) requests.push({ type: 'execute', statement: { ...statement, storedAs: id } })
  }

  /** Returns the text's number. */
  private store(statement: Statement): number {
    const id = this.situation.newNumber()
    this.stored.set(id, statement)
    this.requests.push({ type: 'store_sql', id, statement })
    return id
  }

  // Batches

  private conditionalSteps(): Step[] {
    return this.several((index) => ({ statement: this.byNumber(this.ordinary()), condition: this.condition(index, 2) }))
  }

  private condition(steps: number, depth: number): Condition {
    const { random } = this
    const type = chooseFrom(random, ['ok', 'ok', 'error', 'is_autocommit', 'not', 'and', 'or'] as const)

    if ((type === 'ok' || type === 'error') && steps > 0) return { type, step: random.choose(steps) }
    if (type === 'not' && depth > 0) return { type, cond: this.condition(steps, depth - 1) }
    if ((type !== 'and' && type !== 'or') || depth === 0) return { type: 'is_autocommit' }
    return { type, conds: Array.from({ length: random.choose(3) }, () => this.condition(steps, depth - 1)) }
  }

  /** Each step depends on the one before it, and the last one undoes a failure, as in `client.batch()`. */
  private atomicSteps(body: readonly Statement[]): Step[] {
    const { random } = this
    const asksForTransaction = random.choose(2) === 0
    const guarded = (condition: Condition): Condition =>
      asksForTransaction ? { type: 'and', conds: [condition, isInTransaction] } : condition

    const steps: Step[] = [{ statement: this.byNumber(sql.begin(random)) }]
    for (const statement of [...body, sql.commit(random)])
      steps.push({ statement: this.byNumber(statement), condition: guarded({ type: 'ok', step: steps.length - 1 }) })

    const hasNotCommitted: Condition = { type: 'not', cond: { type: 'ok', step: steps.length - 1 } }
    return [...steps, { statement: sql.rollback, condition: guarded(hasNotCommitted) }]
  }

  /** These steps differ slightly from an atomic batch, so a failure has other consequences. */
  private irregularSteps(): Step[] {
    const { random } = this
    const steps = this.atomicSteps(this.several(() => this.ordinary()))
    const undoing = steps.splice(-1)

    this.isComplete = random.choose(2) === 0
    if (!this.isComplete || random.choose(3) === 0) this.varyCondition(steps)
    return this.isComplete ? steps : [...steps, ...undoing]
  }

  /** As a migration tool does, it sets foreign keys before the rebuild or after it. */
  private addRebuild(): void {
    const { random, requests } = this
    const condition: Condition = { type: 'ok', step: 0 }
    const steps = [
      { statement: sql.begin(random) },
      { statement: sql.dropForRebuild, condition },
      { statement: sql.rollback, condition },
    ]

    const pragma: Request = { type: 'execute', statement: sql.changeSetting(random, 'foreign_keys') }
    const rebuild: Request = { type: 'batch', steps }
    requests.push(...chooseFrom(random, [[rebuild], [pragma, rebuild], [rebuild, pragma]]))
  }

  /** Makes one step depend only on the BEGIN, so that it runs after an error, or on a random condition as well. */
  private varyCondition(steps: Step[]): void {
    const at = 1 + this.random.choose(steps.length - 1)
    const { statement } = present(steps[at], 'the step exists')

    const conds: Condition[] = [{ type: 'ok', step: 0 }]
    if (this.random.choose(2) === 0) conds.push(this.condition(at, 1))
    steps[at] = { statement, condition: { type: 'and', conds } }
  }

  // Transactions that span messages

  /** The client awaits the result of its first write, as an interactive transaction does. */
  private addBeginning(): void {
    this.addStatements([this.begin(), this.ordinary('short append')].map((statement) => this.byNumber(statement)))
    this.isComplete = true
  }

  /** A write may come before the end of the transaction, and another behind it. */
  private addEnding(): void {
    const someWrites = (): Statement[] => (this.random.choose(2) === 0 ? [this.ordinary('short append')] : [])
    const statements = [...someWrites(), this.end(), ...someWrites()]
    this.addStatements(statements.map((statement) => this.byNumber(statement)))
  }

  /** Adds them as one batch without conditions, or as one request each. */
  private addStatements(statements: readonly Statement[]): void {
    const { random, requests } = this

    if (random.choose(2) === 0) requests.push({ type: 'batch', steps: statements.map((statement) => ({ statement })) })
    else for (const statement of statements) requests.push({ type: 'execute', statement })
  }

  // Transactions that fail

  /** The transaction fails before its beginning, in its middle or at its commit. The client has already sent a write behind it. */
  private addFailingTransaction(): void {
    const { random, requests, situation } = this

    if (situation.hasDeferredKey && random.choose(3) === 0) this.addFailingCommit()
    else requests.push({ type: 'sequence', script: this.failingScript() })

    requests.push({ type: 'execute', statement: this.ordinary('short append') })
  }

  private addFailingCommit(): void {
    const { random } = this
    this.addStatements([sql.begin(random), this.ordinary('short append'), sql.deferredViolation, sql.commit(random)])
  }

  private failingScript(): Statement[] {
    const { random } = this
    const before = random.choose(2) === 0 ? [] : [this.scriptStatement()]
    const inside = [this.scriptStatement()]
    chooseFrom(random, [before, inside]).push(sql.duplicateRow)

    const script = [...before, this.begin(), ...inside]
    return random.choose(2) === 0 ? script : [...script, this.end()]
  }

  // Scripts

  /** It has at most one transaction, which it may begin, end, or both. One statement before that end may fail. */
  private script(): Statement[] {
    const { random } = this
    const wasOpen = this.savepoints.length > 0
    const begins = !wasOpen && random.choose(3) > 0

    const script = begins && random.choose(3) > 0 ? [] : this.several(() => this.scriptStatement())
    if (!wasOpen && random.choose(2) === 0)
      script.splice(random.choose(script.length + 1), 0, sql.queryInScript(random))
    if (begins) script.push(this.begin(), ...this.several(() => this.scriptStatement()).slice(random.choose(2)))

    const fails = random.choose(6) === 0
    if (fails) script.splice(random.choose(script.length + 1), 0, sql.duplicateRow)

    // A failure would leave a transaction open that has begun before the script.
    const mayEnd = begins || (wasOpen && !fails)
    if (!mayEnd || random.choose(3) === 0) return script

    script.push(this.end())
    if (random.choose(3) === 0) script.push(this.scriptStatement())
    return script
  }

  private scriptStatement(): Statement {
    const { random } = this
    if (random.choose(4) > 0) return sql.appendInScript(this.situation.newWriteId())
    return random.choose(2) === 0 ? sql.update(random) : sql.changeSetting(random)
  }
}

function weighted<Kind extends string>(random: Chooser, weights: Weights<Kind>): Kind {
  return chooseFrom(random, weightedNames(weights))
}
