import { execFile } from 'node:child_process'
import { pbkdf2 } from 'node:crypto'
import { once } from 'node:events'
import fs from 'node:fs'
import { readFile, writeFile } from 'node:fs/promises'
import { get, type IncomingMessage } from 'node:http'
import { createServer } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, expect, onTestFinished, test } from 'vitest'
import { failureMessageOf, noClusterNoFaults, noRandomFaults } from '../../test/fixtures/simulation/single-seed.ts'
import { simulateCluster } from './simulate-cluster.ts'

// Real I/O would make a seed unrepeatable, so `simulateCluster` fails the seed and names the call. HTTP requests stay
// inside the simulated network.

/** Loading the simulation's module has wrapped `setTimeout`. The wrapper's prototype is the function of Node.js. */
const realSetTimeout = Object.getPrototypeOf(setTimeout) as typeof setTimeout

describe('real I/O', () => {
  test.each([
    { what: 'a file operation', call: async () => readFile(import.meta.filename) },
    { what: 'a real timer', call: async () => new Promise((resolve) => realSetTimeout(resolve, 1)) },
    {
      what: 'asynchronous cryptography',
      call: async () => new Promise((resolve) => pbkdf2('password', 'salt', 1, 8, 'sha256', resolve)),
    },
    {
      what: 'crypto.subtle.digest(). Use the synchronous',
      call: async () => crypto.subtle.digest('SHA-256', Uint8Array.of(1)),
    },
  ])('is reported with its caller: $what', async ({ what, call }) => {
    const message = await failureMessageOf(noClusterNoFaults, call)

    expect(message).toContain(`real I/O in a simulation: ${what}`)
    // The stack trace has a line in this file.
    expect(message).toMatch(/\n {4}at .*real-io-reports\.system\.test\.ts\S*:\d+/)
  })

  test.each<{ what: string; call: (path: string) => unknown }>([
    { what: 'fs.writeFile()', call: async (path) => writeFile(path, 'a') },
    { what: 'fs.writeFile()', call: (path) => fs.writeFile(path, 'a', () => undefined) },
    { what: 'fs.mkdir()', call: async (path) => fs.promises.mkdir(path) },
    { what: 'fs.open()', call: async (path) => once(fs.createWriteStream(path), 'open') },
    { what: 'a child process', call: (path) => execFile('touch', [path]) },
  ])('$what is refused before it has an effect', async ({ what, call }) => {
    const folder = fs.mkdtempSync(join(tmpdir(), 'synod-real-io-'))
    onTestFinished(() => fs.rmSync(folder, { recursive: true }))

    const message = await failureMessageOf(noClusterNoFaults, async () => call(join(folder, 'inside')))

    expect(message).toContain(`real I/O in a simulation: ${what}`)
    // Outside the simulation, writing still works. Only that file may exist.
    await writeFile(join(folder, 'outside'), 'a')
    expect(fs.readdirSync(folder)).toEqual(['outside'])
  })

  test('http.get reaches members and fake servers, and explains a refused connection', async () => {
    const statusOf = async (url: string): Promise<number | undefined> => {
      const [response] = (await once(get(url), 'response')) as [IncomingMessage]
      await once(response.resume(), 'end')
      return response.statusCode
    }
    await simulateCluster({ ...noRandomFaults, members: 1, seeds: 2 }, async () => {
      expect(await statusOf('http://m1:2379/health')).toBe(200)
      await expect(statusOf('http://localhost:8080')).rejects.toMatchObject({
        code: 'ECONNREFUSED',
        message: expect.stringContaining('in a simulation, localhost is the simulated machine "test"'),
      })

      createServer((socket) => socket.end('HTTP/1.1 204 No Content\r\n\r\n')).listen(8080)
      expect(await statusOf('http://localhost:8080')).toBe(204)
    })
  })
})
