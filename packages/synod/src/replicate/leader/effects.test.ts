import { expect, test, vi } from 'vitest'
import { ManualTime, servingState } from '../../../test/fixtures/replicate/manual-time.ts'
import { Rejected } from '../../core/index.ts'
import type { LocalMember } from '../local-member.ts'
import { silent } from '../options.ts'
import { Signals } from '../signals.ts'
import type { ClusterEvent } from '../streams/event-types.ts'
import { Effects, type Perform } from './effects.ts'

// Checks when a leader begins, retries and gives up its effects. It runs in manual time, with a scripted member.
// `time.runUntil` takes the milliseconds since the start. An effect is _recorded_ when the log says that it is done.

interface Script<Effect> {
  readonly effects: readonly Effect[]
  readonly perform: Perform<Effect>
  /** By default, a record is committed at once. */
  readonly submit?: () => Promise<unknown>
  readonly concurrency?: number
  readonly timeout?: number
}

/** Starts a leader with pending effects. Only its own alarms wake it afterwards. */
function leaderWith<Effect>({ effects, perform, submit, concurrency = 16, timeout = Infinity }: Script<Effect>) {
  const time = new ManualTime()
  const signals = new Signals()
  const state = servingState()
  const pending = new Map(effects.map((effect, at) => [at + 1, effect]))
  const events: ClusterEvent[] = []

  const member = {
    now: time.now,
    alarm: time.alarm,
    status: { leading: true, term: 1 },
    submit: submit ?? (async ({ effect }: { effect: number }) => pending.delete(effect)),
    read: async () => ({}),
  } as unknown as LocalMember
  const machine = { effects: pending, lastEffect: effects.length }
  const report = (event: ClusterEvent): void => void events.push(event)
  new Effects({
    member,
    machine,
    state,
    signals,
    perform,
    concurrency,
    timeout,
    events: { report },
    log: silent,
  }).start()

  signals.applied.emit()
  return { time, state, pending, events }
}

const never = async (): Promise<never> => new Promise(() => {})

function fail(): never {
  throw new SyntaxError('the service is down')
}

test('a leader whose disk is full pauses before it records an effect again, and does not repeat the effect', async () => {
  const answers = [new Rejected('the disk is full', { code: 'no-space' }), { outcome: undefined, session: 0 }]
  const submit = vi.fn<() => Promise<unknown>>(async () => answers.shift())
  const perform = vi.fn<() => void>()
  const { time } = leaderWith({ effects: ['mail'], perform, submit })

  // The first pause is one second.
  await time.runUntil(999)
  expect(submit).toHaveBeenCalledOnce()

  await time.runUntil(1000)
  expect(submit).toHaveBeenCalledTimes(2)
  expect(perform).toHaveBeenCalledOnce()
})

const thousand = Array.from({ length: 1000 }, (_, at) => at + 1)

/** Returns the effects that begin at once, on a leader whose records are never committed. */
async function performedBy(perform: () => unknown): Promise<number[]> {
  const performed: number[] = []
  const noted = (effect: number): unknown => {
    performed.push(effect)
    return perform()
  }

  await leaderWith({ effects: thousand, perform: noted, submit: never }).time.runUntil(0)
  return performed
}

test('effects start in order, without waiting for a timer or for the records of earlier ones', async () => {
  expect(await performedBy(() => undefined)).toEqual(thousand)
})

test('effects that hang or fail hold back the later ones', async () => {
  // The leader allows 16 concurrent calls.
  expect(await performedBy(never)).toHaveLength(16)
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
  const { time, pending } = leaderWith({ effects: [{ to: ['a'] }], perform, submit: never })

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

  state.enter('disputed')
  await time.runUntil(10_000)
  expect(abortSignals.map(({ aborted }) => aborted)).toEqual([true])

  // No more time passes, so the effect begins again at once.
  state.enter('serving')
  await time.runUntil(10_000)
  expect(abortSignals.map(({ aborted }) => aborted)).toEqual([true, false])
})

test('an effect that outlives one leadership and then fails is begun again', async () => {
  const failures: (() => void)[] = []
  const perform = async (): Promise<void> => new Promise((_resolve, reject) => void failures.push(reject))
  const { time, state } = leaderWith({ effects: ['mail'], perform })
  await time.runUntil(0)

  state.enter('disputed')
  await time.runUntil(60_000)
  state.enter('serving')
  await time.runUntil(60_000)

  // The first call has ignored its abort, and fails only now. Each call adds one entry to `failures`.
  failures[0]?.()
  await time.runUntil(61_000)

  expect(failures).toHaveLength(2)
})

/**
 * Runs a leader with the effects "first" and "second", one call at a time, and a timeout of 20 s. `calls` lists each
 * call of `perform` with the second in which it began.
 */
async function runFor(seconds: number, performFirst: Perform<string>) {
  const calls: string[] = []
  const perform: Perform<string> = (effect, details) => {
    calls.push(`${effect} ${time.now() / 1000}`)
    return effect === 'first' && performFirst(effect, details)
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

  const { events, pending } = await runFor(
    30,
    async (_, { signal }) => new Promise(() => void abortSignals.push(signal)),
  )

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
