import { expect, test } from 'vitest'
import { ManualTime } from '../../../test/fixtures/replicate/manual-time.ts'
import { standaloneMachine } from '../../../test/fixtures/replicate/standalone-machine.ts'
import { simpleMembership } from '../../core/index.ts'
import { MachineCode, type Operation } from '../../machine/index.ts'
import { ClusterClock } from '../cluster-clock.ts'
import { OnEveryMember } from '../execution/on-every-member.ts'
import type { LocalMember } from '../local-member.ts'
import { silent } from '../options.ts'
import { Signals } from '../signals.ts'
import { ReplicaState, type StateName } from '../states.ts'
import { Timers } from './timers.ts'

const minute = 60_000

/**
 * Runs a leader for 30 minutes in this state, with a timer that is due in minute 15. Returns the type of each operation
 * that it submits, with the minute.
 */
async function writtenWhile(stateName: StateName): Promise<string[]> {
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

      // A `fire` operation removes the timer. A `clock` request gets the same time from member b.
      if (operation.type === 'clock')
        signals.noteDecided.emit({ index: 1, origin: 'b', note: { ...operation, time: time.now() } })
      else machine.system.timers.pending.deleteFirst()
    },
  } as unknown as LocalMember

  const host = { now: time.now, wallClock: time.now, random: () => 0 }
  const parts = { member, machine, code: new MachineCode(definition), signals, log: silent }
  const state = new ReplicaState()
  const clock = new ClusterClock({ ...parts, host })
  const execution = { current: new OnEveryMember({ ...parts, clock }) }
  new Timers({ ...parts, state, clock, execution, events: { report() {} } }).start()

  machine.system.timers.schedule({ name: 't', time: 15 * minute, value: '0', unchecked: '' })

  state.enter(stateName)
  await time.runUntil(30 * minute)
  return written
}

test('a leader checks its clock once, and writes nothing more until a timer is due', async () => {
  // The first check of the clock has expired by minute 15, so it is repeated before the timer fires.
  expect(await writtenWhile('serving')).toEqual(['clock 0', 'clock 15', 'fire 15'])
})

test.each<StateName>(['awaitingUpgrade', 'comparing', 'disputed'])('timers wait in the state %s', async (state) => {
  expect(await writtenWhile(state)).toEqual([])
})
