import { expect, test, vi } from 'vitest'
import { fail, hang, leaderWith } from '../../../test/fixtures/replicate/effects-leader.ts'
import { Rejected } from '../../core/index.ts'
import type { Perform } from './effects.ts'

// An _effect_ is an action outside the cluster that a command has asked for, such as sending a mail. The leader calls
// the user's `perform` for it, and then `submit`, which records in the log that it is done. These tests check what the
// leader does if either step fails, or if `perform` exceeds its timeout.
//
// `leaderWith` starts a leader with the given effects, whose IDs count from 1. It returns the effects that are still
// `pending`, and the `events` that it has reported. `time.runUntil` takes the milliseconds since the start. `fail`
// throws a `SyntaxError`, and `hang` never returns.

test('a leader whose disk is full pauses before it records an effect again, and does not repeat the effect', async () => {
  const diskFull = new Rejected('the disk is full', { code: 'no-space' })
  const committed = { outcome: undefined, session: 0 }
  const submit = vi.fn<() => Promise<unknown>>().mockResolvedValueOnce(diskFull).mockResolvedValueOnce(committed)
  const perform = vi.fn<() => void>()
  const { time } = leaderWith({ effects: ['mail'], perform, submit })

  // The first pause is one second.
  await time.runUntil(999)
  expect(submit).toHaveBeenCalledOnce()

  await time.runUntil(1000)
  expect(submit).toHaveBeenCalledTimes(2)
  expect(perform).toHaveBeenCalledOnce()
})

/**
 * Runs a leader with the effects "first" and "second", one call at a time, and a timeout of 20 s. `calls` lists each
 * call of `perform` with the second in which it began. The effect "second" always succeeds at once.
 */
async function runFor(seconds: number, performFirst: Perform<string>) {
  const calls: string[] = []
  const perform: Perform<string> = (effect, details) => {
    calls.push(`${effect} ${time.now() / 1000}`)
    return effect === 'first' ? performFirst(effect, details) : undefined
  }
  const { time, pending, events } = leaderWith({
    effects: ['first', 'second'],
    perform,
    concurrency: 1,
    timeout: 20_000,
  })

  await time.runUntil(seconds * 1000)
  return { calls, events, pending: [...pending.values()] }
}

test('an effect that keeps failing is retried with backoff, and reported', async () => {
  const { calls, events, pending } = await runFor(200, fail)

  // The pause doubles from one second, up to a minute.
  expect(calls.filter((call) => call.startsWith('first'))).toEqual(
    [0, 1, 3, 7, 15, 31, 63, 123, 183].map((at) => `first ${at}`),
  )
  // An effect is first reported at its third failure.
  expect(events[0]).toMatchObject({
    type: 'effect-failing',
    id: 1,
    effect: 'first',
    attempts: 3,
    error: { name: 'SyntaxError' },
  })
  expect(pending).toEqual(['first'])
})

test('an effect that hangs is reported, and lets the others run after its timeout', async () => {
  const abortSignals: AbortSignal[] = []
  const hangDespiteAbort: Perform<string> = async (_, { signal }) => {
    abortSignals.push(signal)
    await hang()
  }

  const { events, pending } = await runFor(30, hangDespiteAbort)

  // This is reported after 10 s in which effect 1 has occupied the only place, while one other effect was waiting.
  expect(events).toEqual([{ type: 'effects-blocked', ids: [1], waiting: 1 }])
  // The first call of the hanging effect has timed out, and a second call is still running.
  expect(abortSignals.map(({ reason }) => reason?.name)).toEqual(['TimeoutError', undefined])
  expect(pending).toEqual(['first'])
})

test('an effect that succeeds after its timeout is not repeated', async () => {
  const untilAborted: Perform<string> = async (_, { signal }) =>
    new Promise((done) => signal.addEventListener('abort', done))

  const { calls, pending } = await runFor(30, untilAborted)

  // One call for each of the two effects.
  expect(calls).toHaveLength(2)
  expect(pending).toEqual([])
})
