import { setImmediate as nextTick } from 'node:timers/promises'
import { expect, test } from 'vitest'
import { entryOf, standaloneMachine } from '../../test/fixtures/replicate/standalone-machine.ts'
import { crashFaults, simpleMembership, Unknown, type EngineStatus } from '../core/index.ts'
import type { Note, Operation } from '../machine/index.ts'
import { Comparison } from './comparison.ts'
import type { Quarantine } from './divergence/quarantine.ts'
import { silent } from './options.ts'

test('a member whose report is lost asks for another comparison, even if its state was compared before', async () => {
  const machine = standaloneMachine({ initial: () => 0, apply: (count: number) => count + 1 })
  const membership = simpleMembership(['a'])
  const notes: Note[] = []
  let [now, index, isLost] = [0, 0, false]
  const submit = async (operation: Operation) => {
    if (isLost) return new Unknown('lost', { code: 'timeout' })
    machine.apply(++index, entryOf(operation), undefined)
    return { outcome: undefined, session: 1 }
  }
  const comparison = new Comparison({
    member: {
      self: 'a',
      status: { membership, committedMembership: membership } as EngineStatus,
      applied: 0,
      electionTimeout: 1000,
      peersRespondTo: () => true,
      now: () => now,
      enter: (call) => call(),
      read: async (state) => ({ state: state() }),
      note: async (note) => ({ outcome: undefined, session: notes.push(note) }),
      submit,
    },
    machine,
    guard: { overruledAt: 0, awaitsVerdict: false, repaired: () => undefined },
    quarantine: {} as Quarantine,
    faultModel: crashFaults,
    hint: () => '',
    log: silent,
  })
  const notesAfterThreeSeconds = async (): Promise<Note[]> => {
    for (const until = now + 3000; now < until; now += 500) await nextTick(comparison.advance())
    return notes
  }
  await submit({ type: 'open', member: 'a', opening: 1 })
  await submit({ type: 'command', session: 1, sequence: 1, lowest: 1, text: '1' })
  expect(await notesAfterThreeSeconds()).toEqual([])
  isLost = true
  machine.digests.begin(index)
  expect(await notesAfterThreeSeconds()).toEqual([{ type: 'compare' }])
})
