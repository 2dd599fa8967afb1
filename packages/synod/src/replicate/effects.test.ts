import { expect, test, vi } from 'vitest'
import { Rejected, type Logger } from '../core/index.ts'
import { Effects } from './effects.ts'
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
