import { expect, test } from 'vitest'
import { commandWith, entryOf, standaloneMachine } from '../../../test/fixtures/replicate/standalone-machine.ts'
import { joinBytes } from '../../core/index.ts'
import { readEntry } from '../log/codec.ts'
import type { CommandOperation, Operation } from '../log/operations.ts'
import type { ReplicatedMachine } from '../replicated-machine.ts'
import type { ClientCall } from './clients.ts'
import { systemLimits } from './limits.ts'

// Under PBFT, a faulty member may propose a forged command under a client's ID and sequence number. So each member
// keeps a hash of the call, its digest, beside the outcome, and gives the outcome only to a call with the same digest.
//
// Goal: the client's real call gets `Unknown`, and never the forged outcome. Digests are not part of the replicated
// state. Method: apply operations directly to a machine that appends texts and returns the whole text so far.
//
// A repeated call can be recognized in two places:
//
// - The client's _record_, which has the outcomes of its calls by their `sequence`. Each call also carries `lowest`,
//   the oldest call that the client still waits for. The record drops the outcomes below that.
// - The _session_ of the member that proposes the call, in which the call has a second number.
//
// The machine here keeps only one record, so a second client evicts the first. To keep an evicted call from running
// twice, each call carries `since`, the cluster's count of commands before the call was first sent. A call that may be
// as old as an evicted one is refused.

const appender = { initial: () => '', apply: (text: string, add: string) => text + add }
const call: ClientCall = { id: 'client', sequence: 1, lowest: 1, since: 0 }

/** Gives a command this number in the member's session. Using a number twice is a retry by that member. */
function numberedInSession(sequence: number): Partial<CommandOperation> {
  return { sequence }
}

class TestMachine {
  readonly machine: ReplicatedMachine
  private index = 0

  constructor({ isByzantine } = { isByzantine: true }) {
    // A machine counts as Byzantine if it has a filter for its entries. This filter admits every entry.
    const filter = isByzantine
      ? { admit: (_: number, entry: Uint8Array) => ({ operations: readEntry(entry) }) }
      : undefined
    this.machine = standaloneMachine(appender, { filter, limits: { ...systemLimits, clients: 1 } })

    // Raise the cluster level, which enables newer operations, and open session 1 for member a.
    this.perform({ type: 'raise', level: 1 })
    this.perform({ type: 'open', member: 'a', opening: 1 })
  }

  /** Returns the result, or the name of the failure. */
  perform(operation: Operation): unknown {
    let response: unknown
    this.machine.apply(++this.index, entryOf(operation), [
      {
        applied: (outcome) => void (response = outcome?.type === 'answer' ? outcome.answer : outcome),
        failed: (failure) => void (response = failure.name),
        readable() {},
      },
    ])
    return response
  }

  /**
   * Proposes to append `add`, as this call of the client. By default, each command has a new number in the member's
   * session, as if it came through another member.
   */
  run(add: string, client: ClientCall, fields: Partial<CommandOperation> = {}): unknown {
    const numbers = { session: 1, sequence: this.index, lowest: 1 }
    return this.perform(commandWith({ text: JSON.stringify(add), client, ...numbers, ...fields }))
  }

  snapshot(): Uint8Array {
    const source = this.machine.snapshot()
    const chunks: Uint8Array[] = []
    for (let chunk = source.next(); chunk !== undefined; chunk = source.next()) chunks.push(chunk)
    return joinBytes(chunks)
  }
}

test('a repeated call gets its result, even with another `lowest` or white space around its command', () => {
  const machine = new TestMachine()
  expect(machine.run('real', call)).toBe('real')

  expect(machine.run('real', { ...call, lowest: 0 }, { text: ' "real"\t' })).toBe('real')
})

test('a call is unknown if another command has used its number, also when its member retries', () => {
  const machine = new TestMachine()
  machine.run('forged', call)

  const first = machine.run('real', call, numberedInSession(50))
  const retry = machine.run('real', call, numberedInSession(50))

  expect(first).toBe('Unknown')
  expect(retry).toBe('Unknown')
})

test('a call is unknown if its number was used with the same command and another key', () => {
  // The digest also covers the call's idempotency key. The two keys here differ only in their names.
  const machine = new TestMachine()
  const key = { name: 'old', fingerprint: 1, time: 0, retention: 1000 }
  machine.run('real', call, { key })

  expect(machine.run('real', call, { key: { ...key, name: 'new' } })).toBe('Unknown')
})

test('a call is unknown, not rejected, if it was applied and a forged `lowest` has removed its outcome', () => {
  const machine = new TestMachine()
  machine.run('real', call)
  // This claims that the client no longer waits for call 1, so the record drops that call's outcome.
  machine.run('forged', { ...call, sequence: 2, lowest: 2 })

  expect(machine.run('real', call)).toBe('Unknown')
})

test('a call does not get the outcome of a copy that was made after its record was evicted', () => {
  const machine = new TestMachine()
  machine.run('real', call)

  // The table holds one client, so this evicts the record.
  machine.run('forged', { ...call, id: 'other' })
  // A faulty member proposes the first call again. With a later `since`, it looks like a new call, and is applied.
  expect(machine.run('real', { ...call, since: 2 })).toBe('realforgedreal')

  // The digest covers `since`, so the client's own retry does not get that outcome.
  expect(machine.run('real', call)).toBe('Unknown')
})

// A snapshot has no digests, so its receiver cannot tell a real outcome from a forged one.
test('an outcome that came in a snapshot is unknown, from the client’s record or from the member’s session', () => {
  const sender = new TestMachine()
  const receiver = new TestMachine()
  sender.run('forged', call)
  sender.run('real', call, numberedInSession(50))

  const sink = receiver.machine.install()
  sink.write(sender.snapshot())
  sink.finish()

  // The session has an outcome for number 50. Number 51 is new to it, so the client's record answers.
  const fromSession = receiver.run('real', call, numberedInSession(50))
  const fromClientRecord = receiver.run('real', call, numberedInSession(51))

  expect(fromSession).toBe('Unknown')
  expect(fromClientRecord).toBe('Unknown')
})

test('the digests leave no trace in the replicated state', () => {
  const withDigests = new TestMachine({ isByzantine: true })
  const without = new TestMachine({ isByzantine: false })

  // Both get a first call, another command under the same number, and a call whose number is below `lowest`.
  for (const machine of [withDigests, without]) {
    machine.run('forged', call)
    machine.run('real', call)
    machine.run('late', { ...call, sequence: 0 })
  }

  expect(withDigests.snapshot()).toEqual(without.snapshot())
})
