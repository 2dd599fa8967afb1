import { describe, expect, test } from 'vitest'
import { commandWith, entryAt, standaloneMachine } from '../../../test/fixtures/replicate/standalone-machine.ts'
import { bytesOf } from '../../../test/fixtures/replicate/table-storage.ts'
import { errorWith, growingStack } from '../../../test/fixtures/stack-limit.ts'
import { present } from '../../core/index.ts'
import { collections } from '../collections/collections.ts'
import type { TableKey } from '../collections/keys.ts'
import { table, type Table } from '../collections/table.ts'
import type { CommandContext } from '../contract/command-context.ts'
import { newestLevel, usualCommandRules } from '../log/levels.ts'
import type { Operation, RunOperation } from '../log/operations.ts'
import type { ReplicatedMachine } from '../replicated-machine.ts'
import { versioned } from '../plain/versioned.ts'

// Goal: wherever the stack overflows in a command, the interrupted step has no effect. That holds whether the command
// is rejected, or catches the error and continues.
//
// Method: one member runs a step with ever more free stack, until the step succeeds. A second member runs the same
// commands with enough stack, but skips the step whenever it has overflowed. Their snapshots must stay equal.

type Rows = Table<TableKey, unknown>
type Context = CommandContext<unknown>
type Step = (rows: Rows, context: Context) => unknown
type Kind = 'tables on the leader' | 'tables on every member' | 'an immutable state'

/** A member without a cluster, whose commands run any given code. */
class Member {
  private readonly kind: Kind
  private readonly machine: ReplicatedMachine
  private code: Step = () => undefined
  private index = 0
  /** The writes of the last command that ran on the leader. */
  private writes = ''

  constructor(kind: Kind) {
    const tables = collections({ rows: table<TableKey, unknown>() }, ({ rows }, _command, context: Context) => {
      this.code(rows, context)
    })
    const counter = versioned({
      version: 1,
      initial: () => ({ count: 0 }),
      apply: ({ count }, _command, context: Context) => {
        // An immutable state has no table, so only the steps that use the context are run on it.
        this.code(new Map() as unknown as Rows, context)
        return { count: count + 1 }
      },
    })

    const isPlain = kind === 'an immutable state'
    this.kind = kind
    this.machine = standaloneMachine(isPlain ? counter : tables)
    this.apply({ type: 'raise', level: newestLevel })
    this.apply({ type: 'upgrade', version: 1, time: 0, kind: isPlain ? 'plain' : 'collections' })
    this.apply({ type: 'open', member: 'a', opening: 1 })
  }

  /** The whole state, including keys, timers, events and effects, and the writes that have led to it. */
  get contents(): string {
    return this.writes + Buffer.from(bytesOf(this.machine.snapshot())).toString('latin1')
  }

  run(code: Step): void {
    const sequence = this.index
    const key = { name: `key ${sequence}`, fingerprint: 1, time: 10 * sequence, retention: 1 }
    const command = commandWith({ text: '0', sequence, lowest: sequence, time: 10 * sequence, key, isStrict: true })
    this.code = code

    if (this.kind !== 'tables on the leader') {
      this.apply(command)
      return
    }

    const runs: RunOperation[] = []
    const maker = {
      inFlight: [],
      time: 10 * sequence,
      rules: usualCommandRules,
      nextSeed: () => 'seed',
      nextStamp: () => 2 ** 52 + sequence,
    }
    this.machine.speculate(maker, (speculation) => runs.push(speculation.runCall(command)))
    // Like a follower, this machine then replays the run.
    this.machine.endSpeculation()

    const run = present(runs[0], 'the command has run')
    this.writes = run.writes
    this.apply(run)
  }

  private apply(operation: Operation): void {
    this.index++
    this.machine.apply(this.index, entryAt(newestLevel, operation), undefined)
  }
}

/** A row with this value fills a page by itself. */
const long = 'x'.repeat(1000)

/** Fills the root of the tree with 32 pages, so that one more splits it. The second page has two rows. */
const fill: Step = (rows) => {
  for (let page = 2; page < 32; page++) rows.set([page], long)
  rows.set([0], 'x'.repeat(700))
  rows.set([1, 'b'], 'x'.repeat(700))
  rows.set([1, 'c'], 1)
}

const tableSteps: Record<string, Step> = {
  'replacing a row': (rows) => rows.set([5], new Map([[1n, new Date(5)]])),
  'splitting a page and the root': (rows) => rows.set([5, 'a'], long),
  'merging two pages': (rows) => rows.delete([1, 'b']),
  'removing a page': (rows) => rows.delete([5]),
  iterating: (rows) => [...rows.range({ from: [1], to: [3], reverse: true })],
}

const contextSteps: Record<string, Step> = {
  'setting a timer': (_rows, { schedule }) => schedule('new', new Date(5), { at: [1n] }),
  'cancelling a timer': (_rows, { cancel }) => cancel('old'),
  'emitting an event': (_rows, { emit }) => emit({ ids: new Set([1]) }),
  'requesting an effect': (_rows, { effect }) => effect({ ids: new Set([1]) }),
}

function memberWithData(kind: Kind): Member {
  const member = new Member(kind)
  member.run((rows, context) => {
    fill(rows, context)
    context.schedule('old', 7, 0)
  })
  return member
}

/** Returns how often the step has overflowed before it had enough stack. */
function overflowEverywhere(kind: Kind, step: Step, isCaught: boolean): number {
  // A call needs about 12 words of stack. All writes to a table share most of their code, so one gets a finer search.
  const wordsPerStep = step === tableSteps['replacing a row'] ? 4 : 12

  memberWithData(kind).run(step)
  const member = memberWithData(kind)
  const reference = memberWithData(kind)
  let overflows = 0

  for (const freeStack of growingStack(wordsPerStep)) {
    let error: unknown
    const finish: Step = (rows) => {
      if (error !== undefined && !isCaught) throw error
      // This stores what the command sees, so that a wrong table shows even if only its writes are kept.
      if (kind !== 'an immutable state') rows.set('seen', [rows.size, Array.from(rows, ([key]) => key), overflows])
    }

    member.run((rows, context) => {
      error = errorWith(freeStack, () => step(rows, context))
      finish(rows, context)
    })
    reference.run((rows, context) => {
      if (error === undefined) step(rows, context)
      finish(rows, context)
    })

    expect(member.contents === reference.contents, `the states are equal after ${overflows} overflows`).toBe(true)
    if (error === undefined) break

    expect(error).toHaveProperty('message', 'Maximum call stack size exceeded')
    overflows++
  }

  // Equal states would prove nothing if the commands had not been applied.
  expect(member.contents).toContain(
    kind === 'an immutable state' ? `{"count":${isCaught ? overflows + 2 : 2}}` : '"seen"',
  )
  return overflows
}

describe.each<Kind>(['tables on the leader', 'tables on every member', 'an immutable state'])('with %s', (kind) => {
  const steps = Object.entries(kind === 'an immutable state' ? contextSteps : { ...tableSteps, ...contextSteps })

  test.each(steps)('a command that overflows while %s leaves nothing behind', (_name, step) => {
    expect(overflowEverywhere(kind, step, false)).toBeGreaterThan(0)
  })

  test.each(steps)('a command that catches an overflow while %s continues without that step', (_name, step) => {
    expect(overflowEverywhere(kind, step, true)).toBeGreaterThan(0)
  })
})
