import { expect, test } from 'vitest'
import { mockResult, withScriptedMember, type Head } from '../fixtures/connect/scripted-member.ts'
import { rejected, unknown } from '../fixtures/ledger.ts'

// Goal: a client limits how often it repeats a call, because the call itself may be what blocks or crashes the members.
// Method: a mock member in simulated time, which reacts to each attempt with the next of its `steps`:
//
// - `ok` responds with `mockResult`, `slow` does so after 15 silent seconds, and `invalid` rejects the call.
// - `hold` never responds but keeps the connection alive, `freeze` falls silent on it for good, and `drop` closes it.
//
// A call is `rejected(code)` if it was certainly not applied, and `unknown(code)` if it may have been.

/** The client gives up after losing five connections. */
const fiveDrops = Array.from({ length: 5 }, () => 'drop')
/** Two attempts can be open at once, so the sixth is sent before the fifth connection is lost. */
const sixFreezes = Array.from({ length: 6 }, () => 'freeze')

// `command` and `query` are the outcomes of each kind of call. A query changes nothing, so its outcome is never
// unknown. While two silent members have the call, the client sends no third attempt until it closes their connections.
test.each([
  { steps: ['slow', 'slow'], timeout: 30_000, command: mockResult, query: mockResult },
  { steps: ['slow', 'hold'], timeout: 30_000, command: mockResult, query: mockResult },
  { steps: ['freeze', 'ok'], timeout: 3000, command: mockResult, query: mockResult },
  { steps: ['freeze', 'invalid'], timeout: 3000, command: unknown('disconnected'), query: rejected('invalid') },
  { steps: ['freeze', 'freeze'], timeout: 30_000, command: unknown('disconnected'), query: rejected('unreachable') },
  { steps: ['freeze', 'freeze', 'ok'], timeout: Infinity, command: mockResult, query: mockResult },
  { steps: sixFreezes, timeout: Infinity, command: unknown('disconnected'), query: rejected('unreachable') },
  { steps: fiveDrops, timeout: Infinity, command: unknown('disconnected'), query: rejected('unreachable') },
])(
  'a call that silences or crashes members is repeated within bounds: $steps',
  async ({ steps, timeout, ...expected }) => {
    // The extra `ok` would let the call succeed if the client made one attempt too many.
    const script = { steps: [...steps, 'ok'], timeout }

    for (const kind of ['command', 'query'] as const) {
      await withScriptedMember(script, async ({ commands, queries }, attempts) => {
        const call = kind === 'command' ? commands.add('') : queries.echo()
        const outcome = await call.catch((error: unknown) => error)

        // The wrapping object lets one matcher compare both numbers and errors.
        expect({ outcome }).toMatchObject({ outcome: expected[kind] })
        expect(attempts).toHaveLength(steps.length)
      })
    }
  },
)

// `leaders` names the leader before each attempt. With `runsOnLeader`, only the leader runs a command, so a command
// after which two different leaders have disappeared may be what crashes them.
test.each([
  { leaders: ['a', 'b', 'c'], attempts: 2, outcome: unknown('abandoned') },
  { leaders: ['a', 'a', 'a'], attempts: 3, outcome: mockResult },
])('a command that only leaders run is abandoned once two leaders were lost: $leaders', async (expected) => {
  const statusAfter = (attempts: number): Head => {
    const leader = expected.leaders[attempts]
    return { member: leader, leader, runsOnLeader: true }
  }
  const script = { steps: ['drop', 'drop', 'ok'], timeout: 30_000, statusAfter }

  await withScriptedMember(script, async ({ commands }, attempts) => {
    const outcome = await commands.add('').catch((error: unknown) => error)

    expect({ outcome }).toMatchObject({ outcome: expected.outcome })
    expect(attempts).toHaveLength(expected.attempts)
  })
})
