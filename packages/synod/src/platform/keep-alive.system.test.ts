import { existsSync, readFileSync } from 'node:fs'
import { afterEach, expect, test } from 'vitest'
import { connect, serve } from '../grpc/index.ts'
import { cleanUp, start } from '../../test/fixtures/transport/transport-fixture.ts'
import { keepAlive } from './keep-alive.ts'
import { eventually } from '../../test/fixtures/transport/eventually.ts'

// Goal: the kernel detects a dead peer or client within a minute, not after two hours. Method: read each socket's timer
// from Linux's TCP table.

const table = '/proc/net/tcp'
/** How long a socket is idle before its first keepalive probe, in the table's unit: a hundredth of a second. */
const probeDelay = keepAlive.keepAliveInitialDelay / 10

/** The table's codes for an established connection, and for a running keepalive timer. */
const established = '01'
const keepAliveTimer = '02'

/** Both ends of each connection are on this machine. */
const socketsPerConnection = 2

afterEach(cleanUp)

/**
 * Returns the time until the next keepalive probe for each side of the connections to this port, or undefined for none.
 */
function timesUntilProbe(port: number): (number | undefined)[] {
  const portSuffix = `:${port.toString(16).toUpperCase().padStart(4, '0')}`
  const times: (number | undefined)[] = []

  for (const line of readFileSync(table, 'utf8').split('\n')) {
    // The columns are: number, local address, remote address, state, queue lengths, timer.
    const [, local = '', remote = '', state, , timer = ''] = line.trim().split(/\s+/)
    const usesPort = local.endsWith(portSuffix) || remote.endsWith(portSuffix)
    if (state !== established || !usesPort) continue

    const [kind, timeLeft = ''] = timer.split(':')
    times.push(kind === keepAliveTimer ? Number.parseInt(timeLeft, 16) : undefined)
  }
  return times
}

/** Checks that exactly this many sockets use the port, and that each will send a probe within `probeDelay`. */
async function expectKeptAlive(port: number, sockets: number): Promise<void> {
  const timesLeft = await eventually(() => {
    const times = timesUntilProbe(port)
    expect(times).toHaveLength(sockets)
    expect(times).not.toContain(undefined)
    return times
  })
  for (const timeLeft of timesLeft) expect(timeLeft).toBeLessThanOrEqual(probeDelay)
}

test.runIf(existsSync(table))('connections of peers are kept alive on both sides', async () => {
  // Start the transports of two members. Member a opens one connection to b for each of its channels.
  const channels = 3
  const b = await start('b')
  await start('a', { b: b.port })
  await eventually(() => expect(b.recorder.greetings).toHaveLength(channels))

  await expectKeptAlive(b.port, channels * socketsPerConnection)
})

test.runIf(existsSync(table))('connections of clients are kept alive on both sides', async () => {
  const quiet = (): void => {}
  const server = serve({ routes: new Map(), log: { debug: quiet, info: quiet, warn: quiet, error: quiet } })
  const { port } = await server.listen('127.0.0.1', 0)
  const channel = connect('127.0.0.1', port)

  await expectKeptAlive(port, socketsPerConnection)

  channel.close()
  await server.close()
})
