import { execFile } from 'node:child_process'
import fs from 'node:fs'
import net from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { promisify } from 'node:util'
import zlib from 'node:zlib'
import { describe, expect, test } from 'vitest'
import { listen, plainServer } from '../../../../test/fixtures/simulation/plain-http.ts'
import { failureOf, noClusterNoFaults, savedFs } from '../../../../test/fixtures/simulation/service-reports.ts'
import { simulateCluster } from '../../simulate-cluster.ts'

// Compression and immediates are simulated. I/O that cannot be simulated fails the run, with a message that says why.
// `failureOf` runs a scenario, and returns that message.

/**
 * Node's own `setImmediate`, as a library would save it before the simulator is loaded. The global one has been
 * replaced by now, and the replacement has the original as its prototype.
 */
const savedSetImmediate = Object.getPrototypeOf(setImmediate) as typeof setImmediate

describe('simulated I/O', () => {
  test('asynchronous compression works, and reports bad data', async () => {
    await simulateCluster(noClusterNoFaults, async () => {
      const packed = await promisify(zlib.brotliCompress)('text')

      expect(String(await promisify(zlib.brotliDecompress)(packed))).toBe('text')
      await expect(promisify(zlib.gunzip)(packed)).rejects.toMatchObject({ code: 'Z_DATA_ERROR' })
    })
  })

  test('a saved setImmediate follows the simulation, and can be cleared', async () => {
    await simulateCluster(noClusterNoFaults, async () => {
      const seen: string[] = []
      const start = (name: string): NodeJS.Immediate => savedSetImmediate((value) => seen.push(value), name)

      // `late` is cleared by an immediate that runs just before it.
      setImmediate(() => clearImmediate(late))
      const late = start('cleared later')
      clearImmediate(start('cleared at once'))
      start('kept')

      await sleep(1)

      expect(seen).toEqual(['kept'])
    })
  })
})

describe('real I/O', () => {
  test.each<{ reason: string; call: (path: string) => unknown }>([
    { reason: 'fs.writeFile(). Files are not simulated', call: (path) => fs.promises.writeFile(path, 'a') },
    { reason: 'a child process. Do it before', call: (path) => execFile('touch', [path]) },
    { reason: 'fs.mkdir()', call: (path) => savedFs.mkdir(path, () => undefined) },
    { reason: 'a Unix domain socket', call: (path) => plainServer().listen(path) },
    { reason: 'a MessageChannel', call: () => new MessageChannel() },
  ])('is refused before it creates a file: $reason', async ({ reason, call }) => {
    const folder = fs.mkdtempSync(join(tmpdir(), 'synod-real-io-'))

    const message = await failureOf(async () => call(join(folder, 'file')))
    const files = fs.readdirSync(folder)
    fs.rmSync(folder, { recursive: true })

    expect(message).toContain(`real I/O in a simulation: ${reason}`)
    expect(files).toEqual([])
  })

  test('TLS and etcd3 are refused, and reach no real server', async () => {
    const { Etcd3 } = await import('etcd3')
    let connections = 0
    const server = net.createServer(() => connections++).unref()
    const port = await listen(server, 0, '127.0.0.1')
    const hosts = `127.0.0.1:${port}`

    const tlsFailure = await failureOf(async () => fetch(`https://${hosts}`))
    expect(tlsFailure).toContain('TLS, which is not simulated. Use http://')

    const useEtcd3 = async (): Promise<unknown> => {
      // This server is simulated, and only has the same port number as the real one.
      net.createServer().listen(port)
      return new Etcd3({ hosts }).get('key').string()
    }
    expect(await failureOf(useEtcd3)).toContain('Use world.connect()')

    server.close()
    expect(connections).toBe(0)
  })

  test('a connection that is kept from an earlier seed is reported', async () => {
    let socket: net.Socket | undefined
    const run = simulateCluster({ ...noClusterNoFaults, seeds: 2 }, async () => {
      socket ??= net.connect(await listen(net.createServer(), 0))
      socket.write('a')
      await sleep(100)
    })

    await expect(run).rejects.toThrow('from an earlier seed was used again')
  })
})
