import { expect, test } from 'vitest'
import {
  emptyTimer,
  machineUnderPbft,
  machineWithLimits,
  TextMachine,
} from '../../../test/fixtures/replicate/text-machine.ts'

// A command requests timers and events through its context. These tests cover the requests that must not take effect.
//
// A `TextMachine` does what a command's fields say: it schedules or cancels a timer, emits an event, or `fails`. `run`
// applies a command, and returns the machine's state or the message of the command's error. `emptyTimer(name)` is a
// timer whose own command does nothing.

test('a rejected command changes no timer and emits nothing', () => {
  const tester = new TextMachine()
  tester.run({ schedule: emptyTimer('kept') })
  const checksumBefore = tester.sum

  tester.run({ schedule: emptyTimer('new'), cancel: 'kept', emit: 'e', fails: true })

  expect(tester.sum).toBe(checksumBefore)
})

test('a timer is rejected under PBFT', () => {
  const tester = machineUnderPbft()

  expect(tester.run({ schedule: emptyTimer('t') })).toContain('timers do not work with pbft')
})

// At cluster level 0, a member may still run a release that has no events.
test('an event is rejected at level 0', () => {
  const tester = new TextMachine({ level: 0 })

  expect(tester.run({ emit: 'e' })).toContain('need a finalized upgrade')
})

test('a full table of timers refuses a new one, but lets a timer be replaced', () => {
  // The table is full once its timers have `timersLength` characters. So the first timer is accepted, and fills it.
  const tester = machineWithLimits({ timersLength: 1, commandLength: 100 })

  // A command that succeeds returns the state, which is empty.
  expect(tester.run({ schedule: emptyTimer('t') })).toBe('')
  expect(tester.run({ schedule: emptyTimer('t') })).toBe('')
  expect(tester.run({ schedule: emptyTimer('u') })).toContain('too many timers')
})

test('an invalid time, an invalid name or too much data rejects the command', () => {
  // `commandLength` limits the timers and events that one command may request.
  const tester = machineWithLimits({ timersLength: 1, commandLength: 100 })

  expect(tester.run({ schedule: { name: 't', at: NaN, command: {} } })).toContain('must be a valid Date')
  expect(tester.run({ cancel: '' })).toContain('1 to 256 characters')
  expect(tester.run({ emit: 'e'.repeat(100) })).toContain('split the command')
})

test('a context cannot be used after its command has returned', () => {
  const tester = new TextMachine()
  tester.run({})

  expect(() => tester.lastContext?.emit('late')).toThrow('only while its command runs')
})
