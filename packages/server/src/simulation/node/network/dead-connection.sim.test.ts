import { describe, expect, test } from 'vitest'
import { connect, outcomeOf } from '../../../../test/fixtures/simulation/broken-connection.ts'

// As on Linux, a socket learns that its connection is dead only if it sends something. `outcomeOf` breaks a connection
// with a fault at the server, and returns the first error that a socket reports in the next hour, and when it came.
//
// The fault `half-open` silently cuts the existing connections for good. With `power-failure`, the server's machine
// reboots, and has then forgotten its connections.

/** Linux retransmits data for 15 minutes before it gives up. */
const retransmissionSeconds = 900
/** When the tests use their socket. The fault comes at 1 s. */
const lateUse = { delayMs: 101_000, secondsAfterFault: 100 }

describe('without keepalive', () => {
  test.each(['half-open', 'power-failure'] as const)('an idle socket never notices a %s', async (fault) => {
    expect(await outcomeOf(fault, { client: connect })).toBe('unnoticed')
  })

  test('a write on a half-open connection times out 15 minutes after it was made', async () => {
    const outcome = await outcomeOf('half-open', {
      client: (report) => {
        const socket = connect(report)
        setTimeout(() => socket.write('ping'), lateUse.delayMs)
      },
    })

    expect(outcome).toEqual({ code: 'ETIMEDOUT', seconds: lateUse.secondsAfterFault + retransmissionSeconds })
  })

  test.each(['write', 'end'] as const)(
    'a machine that has rebooted resets the connection after %s()',
    async (method) => {
      const outcome = await outcomeOf('power-failure', {
        client: (report) => {
          const socket = connect(report)
          setTimeout(() => (method === 'write' ? socket.write('ping') : socket.end()), lateUse.delayMs)
        },
      })

      expect(outcome).toEqual({ code: 'ECONNRESET', seconds: lateUse.secondsAfterFault })
    },
  )

  test('a writer that waits for the reader times out', async () => {
    // The write is too large for the buffers, and the server never reads, so data is still waiting at the fault.
    const outcome = await outcomeOf('half-open', { client: (report) => connect(report).write(Buffer.alloc(1_000_000)) })

    expect(outcome).toEqual({ code: 'ETIMEDOUT', seconds: retransmissionSeconds })
  })
})
