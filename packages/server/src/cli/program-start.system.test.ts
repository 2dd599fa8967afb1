import { chmodSync, mkdirSync, readdirSync, statSync } from 'node:fs'
import { describe, expect, test } from 'vitest'
import { freePorts } from '../../test/fixtures/ports.ts'
import { run, synod, temporaryFolder } from '../../test/fixtures/processes.ts'
import { startMemberProcess } from '../../test/fixtures/start/member-process.ts'

// Goal: `synod start` protects its directory, explains why it cannot start, and stops on a signal.
//
// `run` runs a `synod` command to its end. `synod` starts one, and `said` waits until its output matches.
// `startMemberProcess` starts a cluster of one in the given directory, and waits until it serves.

describe('an unusable directory is reported with its flag, without endless retries', () => {
  const unusablePaths = [
    { what: 'that is a file', path: process.execPath },
    { what: 'that cannot be created', path: '/proc/synod/data' },
  ]
  for (const command of [['start'], ['cluster', 'dev']]) {
    for (const { what, path } of unusablePaths) {
      test(`${command.join(' ')} with a --data-dir ${what}`, async () => {
        // A start that fails ends its process, so it needs a process of its own.
        const { code, stderr } = await run([...command, '--data-dir', path])
        expect(code).toBe(1)
        expect(stderr).toMatch(/(?:^|\n)synod: --data-dir: .* cannot be used: [^\n]*\n$/)
      })
    }
  }
})

describe('starting and stopping one member', () => {
  test('its directory and files are private, and an accessible directory causes a warning', async () => {
    using folder = temporaryFolder()
    const created = await startMemberProcess(`${folder.path}/own`)
    created.server.signal('SIGTERM')
    await created.server.ended()

    const entries = readdirSync(`${folder.path}/own`, { recursive: true, withFileTypes: true })
    const groupAndOtherBits = 0o077
    const modes = entries.map((entry) => statSync(`${entry.parentPath}/${entry.name}`).mode & groupAndOtherBits)
    expect(modes.length).toBeGreaterThan(3)
    expect(modes.filter((mode) => mode !== 0)).toEqual([])
    expect(created.server.stderr).not.toContain('is accessible to other users')

    mkdirSync(`${folder.path}/open`)
    chmodSync(`${folder.path}/open`, 0o755)
    const open = await startMemberProcess(`${folder.path}/open`)
    expect(open.server.stderr).toMatch(/--data-dir .*open is accessible to other users.*chmod 700/)
  })

  test('a signal stops it at any time, including during startup', async () => {
    // The signal is sent after a log line: the very first, the one that reports a new data directory, or the one that
    // ends the startup. During startup, it may kill the process, whose exit code is then null. A member that serves
    // clients must stop gracefully.
    const moments = [
      { line: /./, exitCodes: [0, null] },
      { line: /formatted/, exitCodes: [0, null] },
      { line: /serves clients on/, exitCodes: [0] },
    ]
    await Promise.all(
      moments.map(async ({ line, exitCodes }) => {
        using folder = temporaryFolder()
        const port = await freePorts(1)
        const addresses = ['--listen-client-urls', 'http://127.0.0.1:0', '--initial-advertise-peer-urls']
        const server = synod(['start', '--data-dir', folder.path, ...addresses, `http://127.0.0.1:${port}`])
        await server.said(line)
        server.signal('SIGTERM')
        expect(exitCodes).toContain((await server.ended()).code)
      }),
    )
  })
})

describe('a second member on the same machine', () => {
  test('a directory or port in use is reported with its flag, and a released directory keeps its identity', async () => {
    using folder = temporaryFolder()
    const { server, url } = await startMemberProcess(`${folder.path}/a`)
    const peers = ['--initial-advertise-peer-urls', 'http://127.0.0.1:0']

    const [sameDirectory, samePort] = await Promise.all([
      run(['start', '--data-dir', `${folder.path}/a`, '--listen-client-urls', 'http://127.0.0.1:0', ...peers]),
      run(['start', '--data-dir', `${folder.path}/b`, '--listen-client-urls', url, ...peers]),
    ])

    expect(sameDirectory.stderr).toMatch(new RegExp(`--data-dir: .*${server.child.pid}`))
    expect(samePort.stderr).toContain(`--listen-client-urls: port ${new URL(url).port} on 127.0.0.1 is in use`)
    expect(sameDirectory.code).toBe(1)
    expect(samePort.code).toBe(1)
    server.signal('SIGTERM')
    await server.ended()

    // The directory is free now. Another token would found another cluster, but the existing data takes precedence.
    const again = await startMemberProcess(`${folder.path}/a`, '--initial-cluster-token', 'another')
    expect(again.server.stderr).toMatch(/has data, so this is still member [0-9a-f]{16} of cluster [0-9a-f]{16}\./)
  })
})
