import { expect, test } from 'vitest'
import { SessionLog } from '../../../test/fixtures/replicate/session-log.ts'
import { reply } from '../index.ts'
import type { Machine } from '../index.ts'

// Goal: a snapshot carries sessions and effects along with the user's state. Method: apply commands to one machine, as
// `log.command(session, sequence, command)`, and copy it to another.
//
// A member numbers its commands within a _session_, which stores their outcomes. A repeated sequence number is a retry:
// it gets the stored outcome, or `forgotten` if the command was applied but the snapshot has left out its answer.
//
// `apply` may return `reply(state, answer, effects)`. Effects are numbered from 1, and kept until they are `performed`.

test.each([1, 7, 100_000])('a snapshot in parts of %i bytes has sessions, effects and state', (partBytes) => {
  const long = 'x'.repeat(20_000)
  const machine: Machine<Map<string, number>, string, unknown, [string, number]> = {
    initial: () => new Map(),
    apply: (map, name) => reply(new Map([...map, [name, map.size]]), name, [{ greet: name }]),
    snapshot: (map) => map,
    restore: (pieces) => new Map(pieces),
  }
  const log = new SessionLog(machine)
  const copy = new SessionLog(machine)
  const session = log.open()
  for (const [at, name] of ['é', 'b', long].entries()) log.command(session, at + 1, name)
  // Each command has requested an effect. Only the first is performed.
  log.apply({ type: 'performed', effect: 1 })

  log.copyTo(copy, { partBytes })

  expect(copy.state).toEqual(log.state)
  expect([...copy.machine.state.effects]).toEqual([
    [2, { greet: 'b' }],
    [3, { greet: long }],
  ])

  // The copy recognizes retries.
  expect(copy.command(session, 2, 'b')).toEqual({ type: 'answer', answer: 'b' })
  // Only short responses are kept in snapshots.
  expect(copy.command(session, 3, long)).toEqual({ type: 'forgotten' })

  // Both give the next session the same number, and the retries have added nothing.
  expect(copy.open()).toBe(log.open())
  expect(copy.state.size).toBe(3)
})

// A _rich_ value is one beyond JSON, such as a Set, a Date or a bigint. `log.strict` applies a command as current
// builds propose it, and `log.command` as the earliest builds did.
test('rich results and effects survive a snapshot, but only those of strict commands', () => {
  const machine = {
    initial: () => 0,
    apply: (sum: number, { at, mail }: { at: Date | number; mail: boolean }) =>
      reply(sum + 1, new Set([at]), mail ? [{ at, cents: 5n }] : []),
  }
  const log = new SessionLog(machine)
  const copy = new SessionLog(machine)
  const at = new Date(7)
  const session = log.open()
  log.strict(session, 1, { at, mail: true })
  log.command(session, 2, { at: 7, mail: false })

  log.copyTo(copy, { partBytes: 5 })

  expect([...copy.machine.state.effects.values()]).toEqual([{ at, cents: 5n }])
  // Retries get the stored outcomes. The second command was not strict, so its Set was left out of the snapshot.
  expect(copy.command(session, 1, null)).toMatchObject({ type: 'answer', answer: new Set([at]) })
  expect(copy.command(session, 2, null)).toEqual({ type: 'forgotten' })
})
