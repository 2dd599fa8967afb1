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

const fiveDrops = Array.from({ length: 5 }, () => 'drop')
const sixFreezes = Array.from({ length: 6 }, () => 'freeze')

// Each case is tried with a command and with a query. A query changes nothing, so its outcome is never unknown.
const succeeds = { command: mockResult, query: mockResult }
const givesUp = { command: unknown('disconnected'), query: rejected('unreachable') }

test.each([
  // The client makes a second attempt if the first is silent, and takes a result from either.
  { steps: ['slow', 'slow'], timeout: 30_000, ...succeeds },
  { steps: ['slow', 'hold'], timeout: 30_000, ...succeeds },
  { steps: ['freeze', 'ok'], timeout: 3000, ...succeeds },
  // The second attempt is rejected, but the first may have applied the command.
  { steps: ['freeze', 'invalid'], timeout: 3000, command: unknown('disconnected'), query: rejected('invalid') },
  // A third attempt must wait until the client closes the two silent connections. The first call times out before that.
  { steps: ['freeze', 'freeze'], timeout: 30_000, ...givesUp },
  { steps: ['freeze', 'freeze', 'ok'], timeout: Infinity, ...succeeds },
  // The client gives up after losing five connections. Two silent attempts can be open at once, so a sixth is sent
  // before the fifth connection is lost.
  { steps: fiveDrops, timeout: Infinity, ...givesUp },
  { steps: sixFreezes, timeout: Infinity, ...givesUp },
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

test('a command says that it is a retry, so that the next leader expects it to be slow', async () => {
  await withScriptedMember({ steps: ['freeze', 'ok'], timeout: 30_000 }, async ({ commands }, attempts) => {
    await commands.add('')

    expect(attempts.map((attempt) => attempt['isRetry'])).toEqual([undefined, true])
  })
})

// `leaders` names the leader before each attempt. With `runsOnLeader`, only the leader runs a command, so a command
// after which two different leaders have disappeared may be what crashes them.
test.each([
  { leaders: ['a', 'b', 'c'], attempts: 2, outcome: unknown('abandoned') },
  { leaders: ['a', 'a', 'a'], attempts: 3, outcome: mockResult },
])('a command that only leaders run is abandoned once two leaders were lost: $leaders', async (expected) => {
  // On each new connection, the mock introduces itself as the next leader.
  const statusAfter = (attemptsSoFar: number): Head => {
    const leader = expected.leaders[attemptsSoFar]
    return { member: leader, leader, runsOnLeader: true }
  }
  const script = { steps: ['drop', 'drop', 'ok'], timeout: 30_000, statusAfter }

  await withScriptedMember(script, async ({ commands }, attempts) => {
    const outcome = await commands.add('').catch((error: unknown) => error)

    expect({ outcome }).toMatchObject({ outcome: expected.outcome })
    expect(attempts).toHaveLength(expected.attempts)
  })
})
