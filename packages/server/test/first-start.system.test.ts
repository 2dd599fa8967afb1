import { createServer } from 'node:net'
import { once } from 'node:events'
import { existsSync } from 'node:fs'
import { describe, expect, onTestFinished, test } from 'vitest'
import { freePorts } from './fixtures/ports.ts'
import { run, runCommandInProcess, synod, temporaryFolder } from './fixtures/processes.ts'

// A mistake in a member's first start leaves nothing behind that would prevent a corrected one. `run` runs a `synod`
// command to its end, and `synod` starts one in the background.

describe('a first start', () => {
  test.each(['--listen-client-urls', '--listen-metrics-urls', '--listen-peer-urls'])(
    'formats nothing while the port of %s is taken',
    async (flag) => {
      using folder = temporaryFolder()
      const port = await freePorts(4)
      const other = createServer().listen(port, '127.0.0.1')
      await once(other, 'listening')
      // All ports are free, except that `flag` gets the one that is taken.
      const urls: Record<string, string> = {
        '--listen-client-urls': `http://127.0.0.1:${port + 1}`,
        '--listen-metrics-urls': `http://127.0.0.1:${port + 2}`,
        '--listen-peer-urls': `http://127.0.0.1:${port + 3}`,
        [flag]: `http://127.0.0.1:${port}`,
      }
      const advertised = ['--initial-advertise-peer-urls', `http://127.0.0.1:${port + 3}`]

      const { code, stderr } = await run([
        'start',
        '--data-dir',
        folder.path,
        ...Object.entries(urls).flat(),
        ...advertised,
      ])
      other.close()

      expect(code).toBe(1)
      expect(stderr).toContain(`${flag}: port ${port} on 127.0.0.1 is in use`)
      // Formatting the directory would have written this file.
      expect(existsSync(`${folder.path}/identity`)).toBe(false)
    },
  )

  test('with a mistake in the cluster settings is corrected by another start', async () => {
    using folder = temporaryFolder()
    const port = await freePorts(4)
    const start = async (name: string, initial: string): Promise<ReturnType<typeof synod>> => {
      const flags = ['--name', name, '--data-dir', `${folder.path}/${name}`, '--initial-cluster', initial]
      const server = synod(['start', ...flags, '--listen-client-urls', 'http://127.0.0.1:0'])
      onTestFinished(async () => server.kill())
      await server.said(/serves clients on/)
      return server
    }

    const peerA = `http://127.0.0.1:${port}`
    const peerB = `http://127.0.0.1:${port + 1}`
    const wrongPeerB = `http://127.0.0.1:${port + 2}`

    const mistaken = await start('a', `a=${peerA},b=${wrongPeerB}`)
    mistaken.signal('SIGTERM')
    await mistaken.ended()

    const correctCluster = `a=${peerA},b=${peerB}`
    const [a] = await Promise.all([start('a', correctCluster), start('b', correctCluster)])

    expect(a.stderr).toContain('the settings were corrected before this member took part')
    const [, clients = ''] = await a.said(/serves clients on (http:[0-9.:/]+)/)
    expect(await runCommandInProcess(['put', 'key', 'value', '--endpoints', clients])).toMatchObject({
      code: 0,
      stdout: 'OK\n',
    })
  })
})
