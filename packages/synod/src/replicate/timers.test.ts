import { expect, test } from 'vitest'
import { standaloneMachine } from '../../test/fixtures/replicate/standalone-machine.ts'
import { simpleMembership } from '../core/index.ts'
import type { ClockNote, Operation } from '../machine/index.ts'
import { ClusterClock } from './cluster-clock.ts'
import type { LocalMember } from './local-member.ts'
import { silent } from './options.ts'
import { Timers } from './timers.ts'

/** Returns what a leader writes in each hour, with a timer for hour 5. Its code supports only version 0. */
async function writtenAt(version: number): Promise<string[]> {
  const hour = 3_600_000
  let now = 0
  const written: string[] = []
  const { state } = standaloneMachine({ initial: () => 0, apply: () => 0 })
  state.version = version
  const membership = simpleMembership(['a', 'b'])
  const member = {
    self: 'a',
    status: { leading: true, membership, committedMembership: membership },
    electionTimeout: 1000,
    now: () => now,
    peersRespondTo: () => true,
    async note(note: ClockNote) {
      written.push(`clock ${now / hour}`)
      clock.decided('b', { ...note, time: now })
    },
    async submit({ type }: Operation) {
      written.push(`${type} ${now / hour}`)
      state.system.timers.deleteFirst()
    },
  } as unknown as LocalMember
  const host = { now: () => now, wallClock: () => now, random: () => 0 }
  const clock = new ClusterClock({ member, host, state, log: silent, checked: () => timers.advance() })
  const timers: Timers = new Timers({ member, state, clock, isDoubted: () => false })
  state.system.timers.put({ name: 't', time: 5 * hour, value: '0', unchecked: '' })
  for (; now < 8 * hour; now += hour) {
    timers.advance()
    await new Promise(setImmediate)
  }
  return written
}

test('a leader checks its clock once, and writes nothing more until a timer is due', async () => {
  expect(await writtenAt(0)).toEqual(['clock 0', 'clock 5', 'fire 5'])
})

test('timers wait while the code cannot run the version of a restored state', async () => {
  expect(await writtenAt(1)).toEqual([])
})
