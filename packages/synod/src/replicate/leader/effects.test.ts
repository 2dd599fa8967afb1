import { expect, test, vi } from 'vitest'
import { fail, hang, leaderWith } from '../../../test/fixtures/replicate/effects-leader.ts'
import type { Perform } from './effects.ts'

// Checks when a leader begins its effects, and when it aborts them. An _effect_ is work outside the cluster, such as
// sending a mail. The leader calls `perform` for it, and then calls `submit` to record in the log that it is done.
//
// `leaderWith` creates a leader whose `effects` are pending, with IDs from 1 on. `hang` never completes, and
// `fail` throws. The leader runs in manual time: `time.runUntil` takes the milliseconds since the start.

const thousand = Array.from({ length: 1000 }, (_, at) => at + 1)

/** Returns which of a thousand effects begin at once, on a leader whose records are never committed. */
async function performedBy(perform: () => unknown): Promise<number[]> {
  const performed: number[] = []
  const noted = (effect: number): unknown => {
    performed.push(effect)
    return perform()
  }

  await leaderWith({ effects: thousand, perform: noted, submit: hang }).time.runUntil(0)
  return performed
}

test('effects start in order, without waiting for a timer or for the records of earlier ones', async () => {
  expect(await performedBy(() => undefined)).toEqual(thousand)
})

test('effects that hang or fail hold back the later ones', async () => {
  // The leader allows 16 concurrent calls.
  expect(await performedBy(hang)).toHaveLength(16)
  expect(await performedBy(fail)).toHaveLength(16)
})

test('failures hold back the later effects only briefly', async () => {
  const perform = vi.fn<() => never>(fail)

  await leaderWith({ effects: thousand, perform }).time.runUntil(100)

  // Sixteen effects begin at once, and sixteen more after 50 and after 100 ms.
  expect(perform).toHaveBeenCalledTimes(3 * 16)
})

test('`perform` cannot change the effect that snapshots store', async () => {
  const perform = vi.fn<(mail: { to: string[] }) => number>((mail) => mail.to.push('b'))
  const { time, pending } = leaderWith({ effects: [{ to: ['a'] }], perform, submit: hang })

  await time.runUntil(0)

  expect(perform).toHaveReturnedWith(2)
  expect(pending.get(1)).toEqual({ to: ['a'] })
})

test('a leader whose state is disputed aborts its effects, and begins none until that ends', async () => {
  const abortSignals: AbortSignal[] = []
  const perform: Perform<string> = async (_, { signal }) => {
    abortSignals.push(signal)
    await new Promise((_resolve, reject) => signal.addEventListener('abort', reject))
  }
  const { time, state } = leaderWith({ effects: ['mail'], perform })
  await time.runUntil(0)

  // A member is `disputed` if its data differs from a peer's, until a majority decides between them.
  state.enter('disputed')
  await time.runUntil(10_000)
  expect(abortSignals.map(({ aborted }) => aborted)).toEqual([true])

  // No more time passes, so the effect begins again at once.
  state.enter('serving')
  await time.runUntil(10_000)
  expect(abortSignals.map(({ aborted }) => aborted)).toEqual([true, false])
})

test('an effect that outlives one leadership and then fails is begun again', async () => {
  // Each call of `perform` ignores its signal, and runs until the test rejects it.
  const calls: { reject: () => void }[] = []
  const perform = async (): Promise<void> => new Promise((_resolve, reject) => void calls.push({ reject }))
  const { time, state } = leaderWith({ effects: ['mail'], perform })
  await time.runUntil(0)

  // The member stops acting as the leader for a minute.
  state.enter('disputed')
  await time.runUntil(60_000)
  state.enter('serving')
  await time.runUntil(60_000)

  calls[0]?.reject()
  await time.runUntil(61_000)

  expect(calls).toHaveLength(2)
})
