import { chmodSync } from 'node:fs'
import { describe, expect, test } from 'vitest'
import { TestAuthority, writePair } from '../../../test/fixtures/certificates.ts'
import { emptyFolder, findingFor, runDoctor } from '../../../test/fixtures/doctor/run-doctor.ts'
import { freePorts } from '../../../test/fixtures/ports.ts'
import { checkKey } from './certificates.ts'

// `synod doctor` warns of a private key that all users can access. `runDoctor` runs the command, and returns its exit
// code and its findings (`checks`). `writePair` writes a certificate and its key to files, and returns their paths.

describe('private keys', () => {
  test('are checked for the client port, the peer port and the client', async () => {
    const directory = emptyFolder()
    const authority = new TestAuthority()
    const { cert, key } = writePair(directory, 'a', authority.issue({ hosts: ['127.0.0.1'], members: ['default'] }))
    const { cert: caFile } = writePair(directory, 'ca', { certificate: authority.pem, key: '' })
    // Let all users read the key, so that each flag that names it causes a warning.
    chmodSync(key, 0o644)
    const port = await freePorts(3)

    const { code, checks } = await runDoctor([
      `--data-dir=${directory}/data`,
      `--listen-client-urls=https://127.0.0.1:${port}`,
      `--initial-advertise-peer-urls=https://127.0.0.1:${port + 1}`,
      `--initial-cluster=default=https://127.0.0.1:${port + 1}`,
      `--listen-metrics-urls=https://127.0.0.1:${port + 2}`,
      `--cert-file=${cert}`,
      `--key-file=${key}`,
      `--peer-cert-file=${cert}`,
      `--peer-key-file=${key}`,
      `--peer-trusted-ca-file=${caFile}`,
      `--cert=${cert}`,
      `--key=${key}`,
    ])

    for (const flag of ['--key-file', '--peer-key-file', '--key']) {
      const open = { check: `key ${flag}`, status: 'warning', advice: expect.stringContaining(`chmod 600 ${key}`) }
      expect(checks).toContainEqual(expect.objectContaining(open))
    }
    // The rest of this setup is checked too, including the metrics port, and has no problem.
    expect(findingFor(checks, `port ${port + 2}`)).toMatchObject({
      found: expect.stringContaining('--listen-metrics-urls'),
    })
    expect(code).toBe(0)
  })

  test.each([
    { mode: '0600', status: 'ok' },
    { mode: '0640', status: 'ok' },
    { mode: '0644', status: 'warning' },
    { mode: '0602', status: 'warning' },
  ])('with mode $mode have the status $status', ({ mode, status }) => {
    const { key } = writePair(emptyFolder(), 'a', { certificate: '', key: '' })
    chmodSync(key, mode)

    expect(checkKey('--key-file', key)).toMatchObject({
      status,
      found: expect.stringContaining(mode),
    })
  })

  test('that are missing are problems', () => {
    expect(checkKey('--key-file', '/nowhere.key')).toMatchObject({ status: 'problem' })
  })
})
