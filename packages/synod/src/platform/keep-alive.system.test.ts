import { existsSync, readFileSync } from 'node:fs'
import { afterEach, expect, test } from 'vitest'
import { connect, serve } from '../grpc/index.ts'
import { cleanUp, start } from '../../test/fixtures/transport/transport-fixture.ts'
import { keepAlive } from './keep-alive.ts'
import { eventually } from '../../test/fixtures/transport/eventually.ts'

// Goal: the kernel detects a dead peer or client within a minute, not after two hours. Method: read each socket's timer
// from Linux's TCP table.

const table = '/proc/net/tcp'
/** In the table's unit, a hundredth of a second. */
const delay = keepAlive.keepAliveInitialDelay / 10

afterEach(cleanUp)

/**
 * Returns the time until the next keepalive probe for each side of the connections to this port, or undefined for none.
 */
function untilAsked(port: number): (number | undefined)[] {
  const end = `:${port.toString(16).toUpperCase().padStart(4, '0')}`
  return readFileSync(table, 'utf8')
    .split('\n')
    .map((line) => line.trim().split(/\s+/))
    .filter(([, local = '', remote = '', state]) => state === '01' && (local.endsWith(end) || remote.endsWith(end)))
    .map(([, , , , , timer = '']) => {
      const [kind, left = ''] = timer.split(':')
      return kind === '02' ? Number.parseInt(left, 16) : undefined
    })
}

async function expectKeptAlive(port: number, sockets: number): Promise<void> {
  const left = await eventually(() => {
    const all = untilAsked(port)
    expect(all).toHaveLength(sockets)
    expect(all).not.toContain(undefined)
    return all
  })
  for (const one of left) expect(one).toBeLessThanOrEqual(delay)
}

test.runIf(existsSync(table))('connections of peers are kept alive on both sides', async () => {
  const b = await start('b')
  await start('a', { b: b.port })
  await eventually(() => expect(b.recorder.greetings).toHaveLength(3))
  await expectKeptAlive(b.port, 6)
})

test.runIf(existsSync(table))('connections of clients are kept alive on both sides', async () => {
  const quiet = (): void => {}
  const server = serve({ routes: new Map(), log: { debug: quiet, info: quiet, warn: quiet, error: quiet } })
  const { port } = await server.listen('127.0.0.1', 0)
  const channel = connect('127.0.0.1', port)
  await expectKeptAlive(port, 2)
  channel.close()
  await server.close()
})
