import { expect, test } from 'vitest'
import { emptyTimer, machineWithLimits, TextMachine } from '../../../test/fixtures/replicate/text-machine.ts'
import { encodeValue } from '../values/values.ts'

// A timer is a command that is scheduled for later. It is _pending_ until it fires, _failed_ if its command has thrown,
// and _waiting_ while some member's code lacks its command. These tests follow timers through those states.
//
// The machine's state is a text, to which a command appends `add`. `timers` lists the timers' names by state, and `sum`
// is the checksum (digest) that members compare. `run` applies a user's command, and `perform` an internal operation.

test('timers fire once, in order and never early, unless they are replaced or cancelled', () => {
  const tester = new TextMachine()
  const appendAt = (name: string, at: number) => tester.run({ schedule: { name, at, command: { add: name } } })
  appendAt('c', 1)
  appendAt('a', 9.5)
  appendAt('x', 2)
  appendAt('b', 10)

  // Timer c is replaced, x is cancelled, one timer sets itself again, and one fails.
  appendAt('c', 20)
  const setAgain = { schedule: { name: 'again', at: 40, command: { add: 'd' } } }
  tester.run({ cancel: 'x', schedule: { name: 'again', at: 30, command: setAgain } })
  tester.run({ schedule: { name: 'bad', at: 15, command: { fails: true } } })

  // Each call of `fire` fires at most one timer, and returns the state.
  const steps = [
    { time: 9, state: '' },
    { time: 10, state: 'a' },
    { time: 10, state: 'ab' },
    { time: 10, state: 'ab' },
    { time: 20, state: 'ab' }, // The timer "bad" fails.
    { time: 20, state: 'abc' },
    { time: 30, state: 'abc' }, // The timer "again" sets itself for 40.
    { time: 39, state: 'abc' },
    { time: 99, state: 'abcd' },
    { time: 99, state: 'abcd' },
  ]

  const observed = steps.map(({ time }) => ({ time, state: tester.fire(time) }))

  expect(observed).toEqual(steps)
})

/** For each name, sets and fires a timer whose command throws. */
function failTimers(tester: TextMachine, names: readonly string[]): void {
  for (const name of names) {
    tester.run({ schedule: { name, at: 1, command: { fails: true } } })
    tester.fire(1)
  }
}

test('a failed timer is kept until it is retried, dropped, replaced or cancelled', () => {
  const tester = new TextMachine()
  failTimers(tester, ['a', 'b', 'c', 'd', 'e'])

  // Retrying makes a pending again. Then b is replaced, c is cancelled, and d is dropped. Dropping does not affect a,
  // because it is pending by then.
  const retried = tester.perform({ type: 'retryTimers', names: ['a', 'unknown'] })
  tester.run({ schedule: { name: 'b', at: 9, command: {} }, cancel: 'c' })
  tester.perform({ type: 'dropTimers', names: ['a', 'd'] })

  expect(retried).toMatchObject({ answer: ['a'] })
  expect(tester.timers).toEqual({ pending: ['a', 'b'], waiting: [], failed: ['e'] })
})

// The cluster level rises once all members run a newer release. Failed timers are kept only from level 2 on.
test('at level 1, a failed timer is deleted', () => {
  const tester = new TextMachine({ level: 1 })

  failTimers(tester, ['a'])

  expect(tester.timers).toEqual({ pending: [], waiting: [], failed: [] })
})

// Either limit allows two of the three failed timers. `failedTimersLength` limits the total length of their commands,
// and each of those is the 14 characters {"fails":true}.
test.each([{ failedTimers: 2 }, { failedTimersLength: 30 }])(
  'the oldest failure is dropped at the limit %o',
  (limit) => {
    const tester = machineWithLimits(limit)

    failTimers(tester, ['a', 'b', 'c'])

    expect(tester.timers).toMatchObject({ failed: ['b', 'c'] })
  },
)

test('a timer does not fire in another version than the leader has checked', () => {
  const tester = new TextMachine()
  tester.run({ schedule: emptyTimer('t') })

  // The leader proposes to fire a timer only in the machine version for which it has checked the command. Here that is
  // version 0, but the machine has version 1. `isAmongDialects` concerns differences between SQLite builds.
  tester.perform({ type: 'fireInVersion', version: 0, time: 1, isAmongDialects: false })

  expect(tester.timers).toMatchObject({ pending: ['t'] })
})

test('failed and waiting timers are in digests, snapshots and backups', () => {
  const tester = new TextMachine()
  failTimers(tester, ['f'])

  // Put two timers straight into the table. A row's `value` is the encoded command, here of the form [name, input]. The
  // command of w is named "gone", whereas p has that word only as its input. `unchecked` is a second value that the
  // checksum omits, and is not needed here.
  const { timers } = tester.machine.state.system
  timers.schedule({ name: 'w', time: 1, value: encodeValue(['gone', 5n], 'command'), unchecked: '' })
  timers.schedule({ name: 'p', time: 1, value: '["kept","gone"]', unchecked: '' })
  const sumAtFirst = tester.sum

  // Make the timers with the command "gone" wait, and restore a backup of that state on another machine.
  tester.perform({ type: 'suspendTimers', command: 'gone' })
  const sumWithWaitingTimer = tester.sum
  const copy = new TextMachine()
  copy.install(tester.backup())

  tester.perform({ type: 'dropTimers', names: ['f'] })
  const sumWithoutFailedTimer = tester.sum

  expect(new Set([sumAtFirst, sumWithWaitingTimer, sumWithoutFailedTimer]).size).toBe(3)
  expect(copy.sum).toBe(sumWithWaitingTimer)
  expect(copy.timers).toEqual({ pending: ['p'], waiting: ['w'], failed: ['f'] })
})
