/**
 * The activity of a program that makes several calls of any kind without awaiting them. They must keep their order.
 *
 * @module
 */
import { chooseFrom, recordCall, type Caller, type Program } from './caller.ts'
import type { Call } from './history.ts'
import { batch, failingShortBatch, recordRead, shortBatch, shortWrite } from './lone-calls.ts'
import { write, writeWithLongResult } from './lone-calls.ts'
import {
  failWithoutLooking,
  increment,
  inTransaction,
  rollBack,
  writeBlindly,
  writeWithoutWaiting,
} from './transactions.ts'

/** A read has no program. */
interface Step {
  readonly kind: string
  readonly program?: Program
  readonly isTransaction?: boolean
  /** Whether it never commits, and so says nothing about the order of the others. */
  readonly isUndone?: boolean
}

/** About the time that a commit takes. */
const pauseMsMax = 12

const read: Step = { kind: 'read' }
const failingTransaction: Step = {
  kind: 'failing transaction',
  program: inTransaction(failWithoutLooking),
  isTransaction: true,
  isUndone: true,
}
const hastyTransaction: Step = { kind: 'hasty', program: inTransaction(writeWithoutWaiting), isTransaction: true }

/** A member forwards its writes only while all that wait are of these kinds. */
const shortSteps: readonly Step[] = [
  read,
  read,
  read,
  { kind: 'write', program: shortWrite },
  { kind: 'write', program: shortWrite },
  { kind: 'write', program: shortWrite },
  { kind: 'batch', program: shortBatch },
  { kind: 'write', program: writeWithLongResult },
  { kind: 'failing batch', program: failingShortBatch, isUndone: true },
]

/** These need the write lock, and each runs on top of the earlier ones while those are still in flight. */
const longSteps: readonly Step[] = [
  { kind: 'write', program: write },
  { kind: 'batch', program: batch },
  { kind: 'increment', program: inTransaction(increment), isTransaction: true },
  { kind: 'blind', program: inTransaction(writeBlindly), isTransaction: true },
  { kind: 'rollback', program: inTransaction(rollBack), isTransaction: true, isUndone: true },
  hastyTransaction,
  failingTransaction,
]

export async function pipelineShortCalls(caller: Caller, id: string): Promise<void> {
  await pipeline(caller, id, shortSteps)
}

export async function pipelineLongCalls(caller: Caller, id: string): Promise<void> {
  // A later statement would notice a wrong state. The error of a failing transaction has none behind it.
  await pipeline(caller, id, [...longSteps, failingTransaction, failingTransaction, failingTransaction])
}

/** A read that waits for a quorum is slower than a transaction whose member still has the write lock. */
export async function pipelineReadsAndTransactions(caller: Caller, id: string): Promise<void> {
  await pipeline(caller, id, [read, read, hastyTransaction])
}

export async function pipelineAnyCalls(caller: Caller, id: string): Promise<void> {
  await pipeline(caller, id, [...shortSteps, ...longSteps])
}

async function pipeline(caller: Caller, id: string, choices: readonly Step[]): Promise<void> {
  const steps = Array.from({ length: 3 + caller.choose(5) }, (_, position) => ({
    ...chooseFrom(caller, choices),
    id: `${id} call ${position}`,
  }))
  const writes = (some: typeof steps): typeof steps =>
    some.filter(({ program, isUndone }) => program !== undefined && isUndone !== true)
  const calls: Promise<Call>[] = []

  const pausesRarely = caller.choose(3) === 0
  const pause = async (): Promise<void> => caller.sleep(caller.choose(pauseMsMax))

  for (const [position, step] of steps.entries()) {
    const earlier = writes(steps.slice(0, position)).at(-1)
    const later = writes(steps.slice(position)).at(0)

    if (step.program === undefined) {
      // No read waits for a transaction, and a local one does not wait for a write that lacks a quorum.
      const follows = earlier?.isTransaction === true || caller.readsLocally ? undefined : earlier?.id
      calls.push(recordRead(caller, { id: step.id, follows, precedes: later?.id }))
    } else {
      calls.push(recordCall(caller, { id: step.id, kind: step.kind, follows: earlier?.id }, step.program))
    }

    // The next call then finds this one in a later state, such as in flight or at the leader.
    if (caller.choose(pausesRarely ? 8 : 2) === 0) await Promise.race([pause(), Promise.all(calls)])
  }
  await Promise.all(calls)
}
