import { expect, test } from 'vitest'
import { ManualTime } from '../../../test/fixtures/replicate/manual-time.ts'
import { standaloneMachine } from '../../../test/fixtures/replicate/standalone-machine.ts'
import { simpleMembership } from '../../core/index.ts'
import { MachineCode, type Operation } from '../../machine/index.ts'
import { ClusterClock } from '../base/cluster-clock.ts'
import { OnEveryMember } from '../execution/on-every-member.ts'
import type { LocalMember } from '../base/local-member.ts'
import { silent } from '../options.ts'
import { Signals } from '../base/signals.ts'
import { ReplicaState, type StateName } from '../base/states.ts'
import { Timers } from './timers.ts'

// Goal: a leader fires a timer when it is due, and otherwise writes as little as possible. Method: a fake member on
// manual time, which records the operations that `Timers` submits.
//
// A leader does not trust its wall clock unchecked. It submits a `clock` operation, to which its peers respond with
// their own time. The result of that check is valid for 10 minutes. A `fireInVersion` operation fires the timers that are due.

const minute = 60_000

interface Scenario {
  /** When the only timer is due, in milliseconds. */
  readonly dueAt: number
  /** Returns the leader's wall clock, given the test's time. By default, they are the same. */
  readonly wallClock?: (now: number) => number
}

/**
 * Runs a leader for 30 minutes in this state, with one timer. Returns the type of each operation that it submits, with
 * the minute, as in `fireInVersion 15`.
 */
async function writtenWhile(stateName: StateName, { dueAt, wallClock = (now) => now }: Scenario): Promise<string[]> {
  const time = new ManualTime()
  const signals = new Signals()
  const definition = { initial: () => 0, apply: () => 0 }
  const { state: machine } = standaloneMachine(definition)
  const membership = simpleMembership(['a', 'b'])
  const written: string[] = []

  const member = {
    self: 'a',
    status: { leading: true, membership, committedMembership: membership },
    electionTimeout: 1000,
    now: time.now,
    alarm: time.alarm,
    peersRespondTo: () => true,
    async submit(operation: Operation) {
      written.push(`${operation.type} ${time.now() / minute}`)

      // Imitate the effect. Member b responds to `clock` with the test's time, and a firing removes the timer.
      if (operation.type === 'clock')
        signals.noteDecided.emit({ index: 1, origin: 'b', note: { ...operation, time: time.now() } })
      else machine.system.timers.pending.deleteFirst()
    },
  } as unknown as LocalMember

  // Assemble the real `Timers` and the parts that it needs, around the fake member.
  const host = { now: time.now, wallClock: () => wallClock(time.now()), random: () => 0 }
  const parts = { member, machine, code: new MachineCode(definition), signals, log: silent }
  const state = new ReplicaState()
  const clock = new ClusterClock({ ...parts, host })
  const execution = { current: new OnEveryMember({ ...parts, clock }) }
  new Timers({ ...parts, state, clock, execution, events: { report() {} } }).start()

  // `value` is the timer's encoded command, and `unchecked` lists the attempts to run it.
  machine.system.timers.schedule({ name: 't', time: dueAt, value: '0', unchecked: '' })

  state.enter(stateName)
  await time.runUntil(30 * minute)
  return written
}

test('a leader checks its clock once, and writes nothing more until a timer is due', async () => {
  // The first check of the clock has expired by minute 15, so it is repeated before the timer fires.
  expect(await writtenWhile('serving', { dueAt: 15 * minute })).toEqual(['clock 0', 'clock 15', 'fireInVersion 15'])
})

test('a timer fires at once if it becomes due between two readings of the clock', async () => {
  // The leader wakes just before the timer is due: at its first reading, the wall clock is still 1 ms behind.
  const dueAt = minute / 10
  let hasWoken = false
  const wallClock = (now: number): number => {
    if (now < dueAt || hasWoken) return now
    hasWoken = true
    return now - 1
  }

  const written = await writtenWhile('serving', { dueAt, wallClock })

  expect(written).toEqual(['clock 0', 'fireInVersion 0.1'])
})

// In these states, a replica waits for an upgrade, or its data is not confirmed by a majority.
test.each<StateName>(['awaitingUpgrade', 'comparing', 'disputed'])('timers wait in the state %s', async (state) => {
  expect(await writtenWhile(state, { dueAt: 15 * minute })).toEqual([])
})
