import { mkdirSync, statSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:net'
import { join } from 'node:path'
import { describe, expect, onTestFinished, test } from 'vitest'
import { TestAuthority, writePair } from '../../../test/fixtures/certificates.ts'
import { emptyFolder, findingFor, runDoctor } from '../../../test/fixtures/doctor/run-doctor.ts'
import { freePorts } from '../../../test/fixtures/ports.ts'

// `synod doctor` reports what would keep a member from starting on this machine, and changes nothing. `runDoctor` runs
// the command, and returns its exit code and its findings (`checks`).

describe('this machine', () => {
  test('a missing directory is fine, and is not created, while the ports and the memory are still checked', async () => {
    const directory = join(emptyFolder(), 'data')
    const port = await freePorts(2)

    const { code, checks } = await runDoctor([
      `--data-dir=${directory}`,
      `--listen-client-urls=http://127.0.0.1:${port}`,
      `--listen-peer-urls=http://127.0.0.1:${port + 1}`,
    ])

    expect(findingFor(checks, 'directory')).toMatchObject({
      status: 'ok',
      found: expect.stringContaining('does not exist'),
    })
    expect(findingFor(checks, `port ${port}`).status).toBe('ok')
    expect(findingFor(checks, 'memory').found).toMatch(/for [\d,]+ small keys .*: the limit is /)
    expect(() => statSync(directory)).toThrow('ENOENT')
    // The test machine may have other problems, such as a slow disk.
    expect(code).toBe(checks.some(({ status }) => status === 'problem') ? 1 : 0)
  })

  test('a directory that others can access causes a warning, with the command that fixes it', async () => {
    const open = join(emptyFolder(), 'open')
    mkdirSync(open, { mode: 0o755 })

    const { checks } = await runDoctor([`--data-dir=${open}`])

    expect(findingFor(checks, 'directory')).toMatchObject({ status: 'warning', advice: `chmod 0700 ${open}` })
  })

  test('a damaged identity is a problem', async () => {
    const directory = emptyFolder()
    writeFileSync(join(directory, 'identity'), 'SYNODDIR and then nothing that could be read')

    const { code, checks } = await runDoctor([`--data-dir=${directory}`])

    expect(findingFor(checks, 'identity')).toMatchObject({
      status: 'problem',
      found: expect.stringContaining('identity'),
    })
    expect(code).toBe(1)
  })

  test('a port in use is a problem, and its owner is named', async () => {
    const port = await freePorts(1)
    const server = createServer()
    await new Promise<void>((resolve) => void server.listen(port, '127.0.0.1', resolve))
    onTestFinished(() => void server.close())

    const { checks } = await runDoctor([`--data-dir=${emptyFolder()}`, `--listen-client-urls=http://127.0.0.1:${port}`])

    const { status, found } = findingFor(checks, `port ${port}`)
    expect(status).toBe('problem')
    if (process.platform === 'linux') expect(found).toContain(`process ${process.pid}`)
  })

  test('invalid settings are reported first', async () => {
    // This heartbeat interval is too long for the default election timeout.
    const { code, checks } = await runDoctor(['--heartbeat-interval=900', '--data-dir=/nowhere'])

    expect(checks).toMatchObject([
      { check: 'settings', status: 'problem', found: expect.stringContaining('--election-timeout') },
    ])
    expect(code).toBe(1)
  })

  test('certificates that would prevent a start are reported as a problem with the settings', async () => {
    const directory = emptyFolder()
    const authority = new TestAuthority()
    // The certificate and the key come from different pairs.
    const { cert } = writePair(directory, 'a', authority.issue())
    const { key } = writePair(directory, 'b', authority.issue())
    const tls = ['--listen-client-urls=https://127.0.0.1:1', `--cert-file=${cert}`, `--key-file=${key}`]

    const { code, checks } = await runDoctor([`--data-dir=${directory}`, ...tls])

    const settings = { status: 'problem', found: expect.stringContaining(`--key-file ${key} is not the key of`) }
    expect(findingFor(checks, 'settings')).toMatchObject(settings)
    expect(code).toBe(1)
  })
})
