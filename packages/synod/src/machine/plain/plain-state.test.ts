import { expect, test } from 'vitest'
import { SessionLog } from '../../../test/fixtures/replicate/session-log.ts'
import { reply } from '../index.ts'

// Goal: a command is rejected unless the state and the effects that it returns are _plain_, which means that JSON
// preserves them. Commands are applied as `log.command(session, sequence, command)`.

test.each<{ why: string; state: unknown }>([
  { why: 'state is undefined', state: undefined },
  { why: 'state.jobs[0].at is an object of the class Date', state: { jobs: [{ at: new Date(0) }] } },
  { why: 'state.jobs[1] is NaN', state: { jobs: [1, Number.NaN, 3] } },
  { why: 'state.jobs[2] is undefined', state: { jobs: [1, 2, undefined] } },
  { why: 'state.sum is a bigint', state: { jobs: [], sum: 1n } },
  { why: 'state is an object of the class Promise', state: Promise.resolve({ jobs: [] }) },
])('a command is rejected, and the state kept, if afterwards $why', ({ why, state }) => {
  const good = { jobs: [1, 2, 3] }
  const apply = (_: unknown, next: 'good' | 'bad'): unknown => (next === 'good' ? good : state)
  const log = new SessionLog({ initial: (): unknown => good, apply })
  const session = log.open()

  const outcome = log.command(session, 1, 'bad')

  expect(outcome).toMatchObject({ type: 'thrown', name: 'NotPlain', message: expect.stringContaining(why) })
  expect(log.state).toBe(good)

  expect(log.command(session, 2, 'good')).toMatchObject({ type: 'answer' })
})

test('a state built from parts of the previous one is plain', () => {
  const a = { n: 1 }
  const b = { n: 2 }
  const c = { n: 3 }
  // Command i sets the state to `states[i]`. The shared objects are dropped, reordered and added again.
  const states = [[a, b, c], [b, c], [c, b], [c, a, b], [{ n: 4, less: undefined }], [], null, 'text', [null]]
  const log = new SessionLog({ initial: (): unknown => [a], apply: (_: unknown, i: number) => states[i] })
  const session = log.open()

  for (const i of states.keys()) expect(log.command(session, i + 1, i)).toMatchObject({ type: 'answer' })
})

test('an effect that a snapshot would change is refused like an error of `apply`', () => {
  const log = new SessionLog({ initial: () => 0, apply: (sum: number) => reply(sum + 1, sum, [{ at: new Date(0) }]) })

  const outcome = log.command(log.open(), 1, 1)

  expect(outcome).toMatchObject({ type: 'thrown', name: 'NotPlain' })
  expect(log.state).toBe(0)
  expect(log.machine.state.effects.size).toBe(0)
})
