import { expect, test, vi } from 'vitest'
import { Rejected, type Logger } from '../core/index.ts'
import { Effects, type Perform } from './effects.ts'
import type { ClusterEvent } from './events.ts'
import type { LocalMember } from './local-member.ts'

const log = { warn() {} } as unknown as Logger

test('a leader whose disk is full pauses before it records an effect again, and does not repeat the effect', async () => {
  let now = 0
  const host = { now: () => now, status: { leading: true, term: 1 } }
  const answers = [new Rejected('the disk is full', { code: 'no-space' }), { outcome: undefined, session: 0 }]
  const submit = vi.fn<() => Promise<unknown>>(async () => answers.shift())
  const member = { ...host, submit, read: async () => ({ state: undefined }) } as unknown as LocalMember
  const perform = vi.fn<() => void>()
  const effects = new Effects({
    member,
    state: { effects: new Map([[1, 'mail']]) },
    perform,
    concurrency: 16,
    timeout: Infinity,
    report() {},
    log,
  })
  const advance = async () => {
    effects.advance()
    await new Promise(setImmediate)
  }
  for (let i = 0; i < 5; i++) await advance()
  expect(submit).toHaveBeenCalledOnce()
  now = 1000
  await advance()
  expect([perform.mock.calls.length, submit.mock.calls.length]).toEqual([1, 2])
})

/** A leader with 1,000 effects, whose records are never committed. Returns the IDs that it passes to `perform`. */
async function performedBy(perform: () => unknown): Promise<number[]> {
  const host = { now: () => 0, status: { leading: true, term: 1 } }
  const member = {
    ...host,
    submit: async () => new Promise(() => {}),
    read: async () => ({}),
  } as unknown as LocalMember
  const state = { effects: new Map(Array.from({ length: 1000 }, (_, i) => [i + 1, i + 1])) }
  const ids: number[] = []
  const noted = (id: number): unknown => {
    ids.push(id)
    return perform()
  }
  const effects = new Effects({ member, state, perform: noted, concurrency: 16, timeout: Infinity, report() {}, log })
  // The first call only confirms the leadership.
  for (let i = 0; i < 2; i++) {
    effects.advance()
    await new Promise(setImmediate)
  }
  return ids
}

test('effects start in order, without waiting for a timer or for the records of earlier ones', async () => {
  expect(await performedBy(() => undefined)).toEqual(Array.from({ length: 1000 }, (_, i) => i + 1))
})

test('effects that hang or fail hold back the later ones', async () => {
  expect(await performedBy(async () => new Promise(() => {}))).toHaveLength(16)
  expect(await performedBy(() => JSON.parse('the service is down'))).toHaveLength(16)
})

test('`perform` cannot change the effect that snapshots store', async () => {
  const host = { now: () => 0, status: { leading: true, term: 1 } }
  const member = {
    ...host,
    submit: async () => new Promise(() => {}),
    read: async () => ({}),
  } as unknown as LocalMember
  const state = { effects: new Map([[1, { to: ['a'] }]]) }
  const perform = vi.fn<(mail: { to: string[] }) => number>((mail) => mail.to.push('b'))
  const effects = new Effects({ member, state, perform, concurrency: 16, timeout: Infinity, report() {}, log })
  for (let i = 0; i < 2; i++) {
    effects.advance()
    await new Promise(setImmediate)
  }
  expect(perform).toHaveReturnedWith(2)
  expect(state.effects.get(1)).toEqual({ to: ['a'] })
})

/** Runs a leader with two effects, one call at a time and a timeout of 20 s. Returns when each call began, in seconds. */
async function runFor(seconds: number, perform: Perform<string>) {
  let now = 0
  const state = {
    effects: new Map([
      [1, 'first'],
      [2, 'second'],
    ]),
  }
  const submit = async ({ effect }: { effect: number }) => state.effects.delete(effect)
  const member = {
    now: () => now,
    status: { leading: true, term: 1 },
    submit,
    read: async () => ({}),
  } as unknown as LocalMember
  const [calls, events] = [[] as string[], [] as ClusterEvent[]]
  const noted: Perform<string> = (effect, details) => {
    calls.push(`${effect} ${now / 1000}`)
    return effect === 'first' && perform(effect, details)
  }
  const effects = new Effects({
    member,
    state,
    perform: noted,
    concurrency: 1,
    timeout: 20_000,
    report: (event) => events.push(event),
    log,
  })
  for (; now < seconds * 1000; now += 1000) {
    effects.advance()
    await new Promise(setImmediate)
  }
  return { calls, events, pending: [...state.effects.values()] }
}

test('an effect that keeps failing is retried with backoff, and reported', async () => {
  const { calls, events, pending } = await runFor(200, () => JSON.parse('the service is down'))
  expect(calls.filter((call) => call.startsWith('first'))).toEqual(
    [1, 2, 4, 8, 16, 32, 64, 124, 184].map((at) => `first ${at}`),
  )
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
  const signals: AbortSignal[] = []
  const { events, pending } = await runFor(30, async (_, { signal }) => new Promise(() => void signals.push(signal)))
  expect(events).toEqual([{ type: 'effects-blocked', ids: [1], waiting: 1 }])
  expect(signals.map(({ reason }) => reason?.name)).toEqual(['TimeoutError', undefined])
  expect(pending).toEqual(['first'])
})

test('an effect that succeeds after its timeout is not repeated', async () => {
  const { calls, pending } = await runFor(
    30,
    async (_, { signal }) => new Promise((done) => signal.addEventListener('abort', done)),
  )
  expect([calls.length, pending]).toEqual([2, []])
})
