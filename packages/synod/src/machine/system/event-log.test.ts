import { expect, test } from 'vitest'
import { machineWithLimits, TextMachine } from '../../../test/fixtures/replicate/text-machine.ts'

// A subscriber resumes from a _position_, which identifies an event by its count, and by a hash of all events so far
// and their times. These tests prove that a position is refused if the events after it cannot be delivered.

/** Emits one event of 500 characters at each time. Returns the events' positions. */
function emitAt(tester: TextMachine, times: readonly number[]): string[] {
  return times.map((time) => {
    tester.run({ emit: 'e'.repeat(500) }, { time })
    return tester.machine.state.position
  })
}

/** Returns the position of the event after `position`, undefined if there is none, or why the request is refused. */
function nextPosition({ machine }: TextMachine, position: string): string | undefined {
  const events = machine.state.system.events.after(position)
  return typeof events === 'string' ? events : events[0]?.position
}

test('a position is refused once the events after it are dropped', () => {
  // This limit keeps the newest six of the twelve events.
  const tester = machineWithLimits({ eventsLength: 3000 })
  const positions = emitAt(tester, [0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11])
  const keptPositions = positions.slice(-6)

  const responses = positions.map((position) => nextPosition(tester, position))

  // The successors of events 1 to 5 are gone, those of events 6 to 11 are kept, and nothing follows the last.
  expect(responses).toEqual(['expired', 'expired', 'expired', 'expired', 'expired', ...keptPositions, undefined])
})

test('a position from another history is refused', () => {
  // The two machines share their first events. Then the diverged one has three events at other times, and one fewer.
  const original = new TextMachine()
  const diverged = new TextMachine()
  const sharedTimes = [0, 1, 2, 3, 4, 5, 6, 7]
  const sharedPositions = emitAt(original, sharedTimes)
  const unsharedPositions = emitAt(original, [8, 9, 10, 11])
  emitAt(diverged, [...sharedTimes, 9, 10, 11])

  const askDiverged = (position: string) => nextPosition(diverged, position)

  // Within the shared events, each position leads to the next.
  expect(sharedPositions.slice(0, -1).map(askDiverged)).toEqual(sharedPositions.slice(1))
  expect(unsharedPositions.map(askDiverged)).toEqual(['foreign', 'foreign', 'foreign', 'ahead'])
})
