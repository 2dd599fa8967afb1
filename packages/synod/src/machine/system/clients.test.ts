import { expect, test } from 'vitest'
import { fromClient, machineWithLimits, TextMachine } from '../../../test/fixtures/replicate/text-machine.ts'
import type { ClientCall } from './clients.ts'

// A client's call is applied at most once, however often it is retried. The client numbers its calls with `sequence`.
// `lowest` is the oldest call that it still waits for, and `since` is how many commands the cluster had applied, as far
// as the client knew, when it first sent the call. By default, `sequence` and `lowest` are 1, and `since` is 0.
//
// The machine's state is a text, to which a command appends `add`. `run` returns the new text, or a refusal's code.

test('a call of a client is applied once, even after its outcome was dropped or its client evicted', () => {
  const tester = machineWithLimits({ clients: 1 })
  // Each call appends its client's ID to the state.
  const callAs = (id: string, numbers: Partial<ClientCall>) => tester.run({ add: id }, fromClient(id, numbers))

  // A retry gets the stored result. It counts as a command too, so these are the commands 1 and 2.
  expect(callAs('a', { sequence: 1 })).toBe('a')
  expect(callAs('a', { sequence: 1 })).toBe('a')

  // Call 2 is command 3. It says that the client no longer waits for call 1, so that call's outcome is dropped.
  expect(callAs('a', { sequence: 2, since: 2, lowest: 2 })).toBe('aa')
  expect(callAs('a', { sequence: 1 })).toBe('expired')

  // The table holds one client, so b evicts a. The machine no longer knows whether a's call 2 was applied.
  expect(callAs('b', { sequence: 1 })).toBe('aab')
  expect(callAs('a', { sequence: 2, since: 2 })).toBe('expired')

  // The evicted client's last command was number 3. A call that was first sent after it is no retry, and is applied.
  expect(callAs('a', { sequence: 3, since: 3 })).toBe('aaba')
  // Client a is known again, but its old call stays refused.
  expect(callAs('a', { sequence: 2, since: 2 })).toBe('expired')
  // A call is also refused if it claims to have seen more commands than there have been.
  expect(callAs('a', { sequence: 4, since: 99 })).toBe('expired')
})

test('a backup omits the results of clients, and refuses their retries', () => {
  const tester = new TextMachine()
  tester.run({ add: 'a' }, fromClient('c'))

  // A member proposes commands in a session. A backup has none, so the member opens another, which gets the number 2.
  tester.install(tester.backup())
  tester.perform({ type: 'open', member: 'a', opening: 1 })

  expect(tester.run({ add: 'a' }, { ...fromClient('c'), session: 2 })).toBe('expired')
})
