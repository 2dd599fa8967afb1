import { expect, test } from 'vitest'
import { adder, SessionLog } from '../../test/fixtures/replicate/session-log.ts'
import { sessionsMax } from './index.ts'

// Goal: a command takes effect at most once. Method: apply operations to one machine, each as its own log entry.
//
// A member opens a _session_, and numbers its commands in it, so that a retry is recognized. The calls below read
// `log.command(session, sequence, command)`, and return undefined if the session no longer accepts the command. The
// machine `adder` adds each command to a sum, returns that sum, and rejects a negative number.

test('pitfall G1: a retried command gets its first response, and changes nothing', () => {
  const log = new SessionLog(adder)
  const session = log.open()
  expect(log.command(session, 1, 5)).toEqual({ type: 'answer', answer: 5 })
  expect(log.command(session, 2, 1)).toEqual({ type: 'answer', answer: 6 })

  // A retry gets the first result.
  expect(log.command(session, 1, 5)).toEqual({ type: 'answer', answer: 5 })

  // A rejection is repeated too.
  const thrown = { type: 'thrown', name: 'RangeError', message: 'less than nothing' }
  expect(log.command(session, 3, -1)).toEqual(thrown)
  expect(log.command(session, 3, -1)).toEqual(thrown)

  // Once the proposer waits for no command below 4, a late copy is not applied.
  log.command(session, 4, 0, { lowest: 4 })
  expect(log.command(session, 2, 1)).toBeUndefined()
  expect(log.state).toBe(6)
})

test('pitfall G1: an expired session applies nothing, and the least recently used one expires first', () => {
  const log = new SessionLog(adder)
  const first = log.open('a')
  const second = log.open('b')
  // Fill the remaining places.
  for (let more = 2; more < sessionsMax; more++) log.open(`m${more}`)

  // Using the first session makes the second one the least recently used.
  log.command(first, 1, 1)
  log.open('c')

  expect(log.command(second, 1, 10)).toBeUndefined()
  expect(log.command(first, 2, 1)).toEqual({ type: 'answer', answer: 2 })
  expect(log.machine.state.sessions.count).toBe(sessionsMax)
})

test('a restart closes the previous session, and a delayed operation from before it opens none', () => {
  const log = new SessionLog(adder)
  // `opening` counts a member's starts.
  const beforeRestart = log.open('a', { opening: 1 })
  const ofOtherMember = log.open('b', { opening: 1 })

  const afterRestart = log.open('a', { opening: 2 })
  const delayed = log.open('a', { opening: 1 })

  expect(log.command(beforeRestart, 1, 1)).toBeUndefined()
  expect(log.command(delayed, 1, 1)).toBeUndefined()
  expect(log.command(afterRestart, 1, 1)?.type).toBe('answer')
  expect(log.command(ofOtherMember, 1, 1)?.type).toBe('answer')
  expect(log.machine.state.sessions.count).toBe(2)
})
