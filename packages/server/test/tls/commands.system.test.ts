import { existsSync, writeFileSync } from 'node:fs'
import { expect, onTestFinished, test } from 'vitest'
import { today } from 'synod/internal/runtime'
import { freePorts } from '../fixtures/ports.ts'
import { run, runCommandInProcess, synod, temporaryFolder } from '../fixtures/processes.ts'
import { TestAuthority, writePair } from '../fixtures/certificates.ts'

// Goal: commands explain mistakes in their TLS flags, and `cluster dev --tls` needs no setup. `run` runs a `synod`
// command in a process of its own, and `synod` starts one in the background.

test('a start with a certificate that cannot be used fails at once, names the flag, and formats nothing', async () => {
  using folder = temporaryFolder()
  const authority = new TestAuthority()
  // The certificate was valid from three days ago until yesterday. `writePair` saves it and its key as files.
  const expired = writePair(folder.path, 'expired', authority.issue({ from: -3, to: -1 }))
  writeFileSync(`${folder.path}/ca.crt`, authority.pem)
  const flags = [
    'start',
    `--create=${today()}`,
    `--data-dir=${folder.path}/data`,
    '--listen-client-urls=https://127.0.0.1:0',
    '--initial-cluster=default=http://127.0.0.1:1',
  ]

  const { code, stderr } = await run([...flags, `--cert-file=${expired.cert}`, `--key-file=${expired.key}`])

  expect(stderr).toMatch(/^synod: --cert-file .*expired.crt expired on .*: renew it/m)
  expect(code).toBe(1)
  expect(existsSync(`${folder.path}/data`)).toBe(false)
})

test('the client commands say what is wrong with their files and their URLs', async () => {
  using folder = temporaryFolder()
  const authority = new TestAuthority()
  const pair = writePair(folder.path, 'a', authority.issue())
  const other = writePair(folder.path, 'b', authority.issue())
  writeFileSync(`${folder.path}/ca.crt`, authority.pem)
  const failure = async (...args: string[]): Promise<string> =>
    (await runCommandInProcess(['get', 'a', ...args])).stderr

  expect(await failure(`--cert=${pair.cert}`)).toContain('--cert is given without --key')
  expect(await failure(`--cacert=${folder.path}/none`)).toMatch(/--cacert .*none cannot be read: ENOENT/)
  expect(await failure(`--cert=${pair.cert}`, `--key=${other.key}`)).toMatch(
    /--cert .* with --key .* cannot be used: .*mismatch/,
  )
  expect(await failure(`--cacert=${folder.path}/ca.crt`, '--endpoints=http://127.0.0.1:1')).toContain('is plaintext')
  // With a TLS flag, an endpoint without a scheme means https.
  expect(await failure(`--cacert=${folder.path}/ca.crt`, '--endpoints=127.0.0.1:1')).toContain(
    'https://127.0.0.1:1: connect ECONNREFUSED',
  )

  const env = { SYNOD_CACERT: `${folder.path}/none` }
  expect((await run(['get', 'a'], { env })).stderr).toMatch(/--cacert .*none cannot be read/)
})

test('cluster dev --tls creates its certificates, and the commands that it prints work', async () => {
  using folder = temporaryFolder()
  const port = await freePorts(2)
  const layoutFlags = ['--nodes=1', `--base-port=${port}`, `--data-dir=${folder.path}/dev`]
  const cluster = synod(['cluster', 'dev', '--tls', ...layoutFlags])
  onTestFinished(() => cluster.kill())
  await cluster.said(/Ctrl-C stops the cluster/)

  // It prints lines of the form `export NAME=VALUE`, and a put command that relies on them.
  const env: Record<string, string> = {}
  for (const [, name = '', value = ''] of cluster.stdout.matchAll(/export (SYNOD_\w+)=(.*)/g)) env[name] = value
  const [, putCommand = ''] = /npx synod (put .*)/.exec(cluster.stdout) ?? []

  expect(await run(putCommand.split(' '), { env })).toMatchObject({ code: 0, stdout: 'OK\n' })

  // The cluster that was created with --tls cannot be restarted without it.
  cluster.signal('SIGTERM')
  await cluster.ended()
  expect((await runCommandInProcess(['cluster', 'dev', ...layoutFlags])).stderr).toContain('--tls: start it with these')
})
