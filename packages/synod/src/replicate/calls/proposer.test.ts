import { expect, test, vi } from 'vitest'
import { ManualTime, servingState } from '../../../test/fixtures/replicate/manual-time.ts'
import { Rejected, simpleMembership, Unknown, type EngineStatus, type Failure } from '../../core/index.ts'
import type { MachineContext, Operation } from '../../machine/index.ts'
import { rulesAt } from '../../machine/log/levels.ts'
import { writeContact } from '../../member/index.ts'
import type { Applied } from '../local-member.ts'
import { Signals } from '../signals.ts'
import { Proposer } from './proposer.ts'

// The proposer gets commands into the log so that each is applied at most once. It first opens a _session_, and then
// numbers its commands within it, so that the members recognize a retry. A failure is either `Rejected`, which promises
// that the command was not applied, or `Unknown`, which promises nothing.
//
// Goal: check what the proposer retries, with which number, and what the caller sees (pitfalls G1 and G2). Method: a
// fake member responds to each operation with the next item of a script. These are the items:

const opened = (session: number): Applied => ({ outcome: undefined, session })
/** A command that is applied without an outcome has found its session expired. */
const expired: Applied = { outcome: undefined, session: 1 }
const answered = (answer: unknown): Applied => ({ outcome: { type: 'answer', answer }, session: 1 })
const timeout = new Unknown('no answer in time', { code: 'timeout' })
const noLeader = new Rejected('no leader', { code: 'no-leader' })
const stopping = new Rejected('the member is stopping', { code: 'stopping' })

/** How often the member was started. It is 0 until the member has read its directory. */
const incarnation = vi.fn<() => number>(() => 1)

/** Member b has published no features, like a build that cannot read values beyond JSON, such as a BigInt. */
const membership = simpleMembership(['a', 'b'], { b: writeContact({ disk: '5f' }) })

/** The first operation opens a session. The clock advances by 1 with each operation, and a command times out after 10. */
function scriptedProposer(...responses: (Applied | Failure)[]): {
  readonly proposer: Proposer
  readonly submitted: Operation[]
} {
  const submitted: Operation[] = []
  const submit = async (operation: Operation): Promise<Applied | Failure> => {
    submitted.push(operation)
    return responses.shift() ?? stopping
  }
  const send = (operation: Operation, context: MachineContext): number => {
    void submit(operation).then((response) =>
      response instanceof Error ? context.failed(response) : context.applied(response.outcome, response.session),
    )
    // The size of the operation, in bytes.
    return 1
  }

  const host = { self: 'a', incarnation, now: () => submitted.length, enter: (call: () => void) => call() }
  const calls = {
    submit,
    refusal: undefined,
    explained: <Answer>(answer: Answer) => answer,
  }
  const member = { ...host, ...calls, status: { membership } as EngineStatus, alarm: new ManualTime().alarm }

  // The other parts are stubs that never hold up a command.
  const parts = {
    member,
    machine: { rules: rulesAt(0), version: 0, isSupported: true },
    state: servingState(),
    signals: new Signals(),
    execution: { current: { send, isQueued: () => false, fire: async () => true } },
    transitions: { obstacle: undefined },
    rejections: { isFinal: async () => true },
    clock: { read: () => true, reading: 0 },
  }
  return { proposer: new Proposer({ ...parts, isByzantine: false, timeout: 10, keyRetention: 1 }), submitted }
}

/** Returns the "session/sequence" of each command. */
function numbersOf(operations: readonly Operation[]): string[] {
  const commands = operations.filter((operation) => operation.type === 'command')
  return commands.map(({ session, sequence }) => `${session}/${sequence}`)
}

test('pitfall G1: a command that times out is retried with the same sequence number', async () => {
  const { proposer, submitted } = scriptedProposer(opened(1), timeout, noLeader, answered(7), answered(8))

  expect(await proposer.propose('x')).toBe(7)
  expect(await proposer.propose('y')).toBe(8)

  expect(numbersOf(submitted)).toEqual(['1/1', '1/1', '1/1', '1/2'])
})

test('pitfall G2: a command that may have been applied is never reported as rejected', async () => {
  const rejectedAtOnce = scriptedProposer(opened(1), stopping).proposer
  await expect(rejectedAtOnce.propose('x')).rejects.toBe(stopping)

  const rejectedAfterTimeout = scriptedProposer(opened(1), timeout, stopping).proposer
  await expect(rejectedAfterTimeout.propose('x')).rejects.toBe(timeout)
})

test('a session is opened only once the member knows how often it was started', async () => {
  incarnation.mockReturnValueOnce(0)
  const { proposer, submitted } = scriptedProposer(opened(1), answered(7))

  // The test calls `advance` for a first try, which finds the incarnation 0. The proposer's own alarm tries again.
  const result = proposer.propose('x')
  proposer.advance()

  expect(await result).toBe(7)
  expect(submitted[0]).toEqual({ type: 'open', member: 'a', opening: 1 })
})

test('an expired session is replaced, unless the command was proposed in it before', async () => {
  const firstAttempt = scriptedProposer(opened(1), expired, opened(2), answered(7))
  expect(await firstAttempt.proposer.propose('x')).toBe(7)
  expect(numbersOf(firstAttempt.submitted)).toEqual(['1/1', '2/1'])

  const secondAttempt = scriptedProposer(opened(1), timeout, expired)
  await expect(secondAttempt.proposer.propose('x')).rejects.toMatchObject({
    name: 'Unknown',
    detail: { code: 'forgotten' },
  })
})

test('a command is retried until the timeout while there is no leader', async () => {
  const { proposer, submitted } = scriptedProposer(opened(1), ...Array.from({ length: 20 }, () => noLeader))

  await expect(proposer.propose('x')).rejects.toBe(noLeader)

  // Opening the session takes one of the timeout's 10 units of time, and so does each attempt.
  expect(numbersOf(submitted)).toEqual(Array.from({ length: 9 }, () => '1/1'))
})

test('a command that times out behind others in flight is rejected, and never sent', async () => {
  // The proposer sends at most this many commands at once. Sending them advances the clock far beyond the timeout of
  // the one that is left waiting.
  const inFlightMax = 5000
  const { proposer, submitted } = scriptedProposer(opened(1), ...Array.from({ length: inFlightMax }, () => answered(1)))

  const results = await Promise.allSettled(Array.from({ length: inFlightMax + 1 }, async () => proposer.propose('x')))

  expect(results.at(-2)).toEqual({ status: 'fulfilled', value: 1 })
  expect(results.at(-1)).toMatchObject({ reason: { name: 'Rejected', detail: { code: 'overloaded' } } })
  expect(numbersOf(submitted)).toHaveLength(inFlightMax)
  expect(proposer.count).toBe(0)
})

test('a command that is aborted while it waits is rejected, and never sent', async () => {
  const { proposer, submitted } = scriptedProposer(opened(1), answered(7))
  const controller = new AbortController()
  const aborted = proposer.propose('x', { signal: controller.signal })
  const other = proposer.propose('y')

  controller.abort()

  await expect(aborted).rejects.toMatchObject({ name: 'Rejected', detail: { code: 'aborted' } })
  expect(await other).toBe(7)
  expect(submitted.slice(1)).toMatchObject([{ sequence: 1, text: '"y"' }])
})

test('a command that a peer could not read is rejected, and later ones are sent', async () => {
  const { proposer } = scriptedProposer(opened(1), answered(7))

  const results = await Promise.allSettled([proposer.propose(1n), proposer.propose('x')])

  expect(results).toMatchObject([{ reason: { detail: { code: 'malformed' } } }, { value: 7 }])
})
