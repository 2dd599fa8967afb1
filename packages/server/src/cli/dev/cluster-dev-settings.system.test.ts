import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { describe, expect, test } from 'vitest'
import { freePorts } from '../../../test/fixtures/ports.ts'
import { run, runCommandInProcess, temporaryFolder } from '../../../test/fixtures/processes.ts'
import { memberPids, startCluster } from '../../../test/fixtures/start/dev-cluster.ts'

// Goal: `cluster dev` passes its settings on to the members, and refuses those that it cannot honor.
//
// `startCluster` starts the supervisor (the process of `synod cluster dev`), and waits until the cluster serves. `run`
// runs a `synod` command in a process of its own.

describe('the settings of cluster dev', () => {
  test('environment variables reach all members, and ports that differ from the stored ones are rejected', async () => {
    using folder = temporaryFolder()
    const port = await freePorts(2)
    const cluster = await startCluster(folder.path, port, ['--nodes', '1'], {
      env: {
        SYNOD_MAX_REQUEST_BYTES: '1024',
        // Two etcd settings: an alias, and one without an equivalent.
        SYNOD_EXPERIMENTAL_MAX_LEARNERS: '0',
        SYNOD_MAX_WALS: '5',
      },
    })

    expect(cluster.stdout).toContain('--max-wals has no effect: journal files are kept')
    // The supervisor turns off its members' code cache, which would be written outside the data directory.
    const memberEnvironment = readFileSync(`/proc/${memberPids(cluster)[0]}/environ`, 'utf8')
    expect(memberEnvironment.includes('NODE_DISABLE_COMPILE_CACHE=1')).toBe(true)

    // The member enforces the limits from the environment: no learners, and no requests above 1,024 bytes.
    const learner = ['member', 'add', 'm2', '--learner', '--peer-urls', 'http://127.0.0.1:1']
    const added = await runCommandInProcess([...learner, '--endpoints', `127.0.0.1:${port}`])
    expect(added.stderr).toContain('too many learner')
    const largePut = await runCommandInProcess(['put', 'a', 'x'.repeat(5000), '--endpoints', `127.0.0.1:${port}`])
    expect(largePut.stderr).toContain('request is too large')

    // A restart with another size and other ports is refused.
    cluster.signal('SIGTERM')
    expect((await cluster.ended()).code).toBe(0)
    const other = await runCommandInProcess([
      'cluster',
      'dev',
      '--nodes',
      '3',
      '--base-port',
      '9',
      '--data-dir',
      folder.path,
    ])
    expect(other.stderr).toContain(`holds a cluster of --nodes 1 on --base-port ${port}`)
    expect(other.code).toBe(1)
  })

  test('an unsupported etcd setting in the environment prevents the start', async () => {
    using folder = temporaryFolder()
    const args = ['cluster', 'dev', '--data-dir', `${folder.path}/data`]

    const { code, stderr } = await run(args, { env: { SYNOD_ENABLE_V2: 'true' } })

    expect(stderr).toContain('--enable-v2 true: ')
    expect(code).toBe(2)
    expect(existsSync(`${folder.path}/data`)).toBe(false)
  })

  test('a directory with a newer format version is rejected and left unchanged', async () => {
    using folder = temporaryFolder()
    const file = `${folder.path}/cluster.json`
    const newerFormat = '{"v":2,"anything":true}'
    mkdirSync(`${folder.path}/m1`)
    writeFileSync(file, newerFormat)

    const refused = await runCommandInProcess(['cluster', 'dev', '--data-dir', folder.path])

    expect(refused.stderr).toContain(`${file} has format version 2, but this release reads version 1`)
    expect(refused.code).toBe(1)
    expect(readFileSync(file, 'utf8')).toBe(newerFormat)
  })
})

test.each([
  { args: ['--engine', 'pbft'], message: /needs at least four members to tolerate one Byzantine fault: add --nodes 4/ },
  { args: ['--data-dir=~/synod'], message: /--data-dir ~\/synod would create a directory named ~: write \/.*\/synod/ },
  { args: ['--adversary', 'm1=silent'], message: /--adversary needs --engine pbft/ },
  {
    args: ['--engine', 'pbft', '--nodes', '4', '--adversary', 'm5=silent'],
    message: /"m5=silent": the members are m1 to m4/,
  },
  {
    args: ['--engine', 'pbft', '--nodes', '4', '--adversary', 'm1=rude'],
    message: /"m1=rude": expected a member and an attack/,
  },
])('the flags $args are refused', async ({ args, message }) => {
  const { code, stderr } = await runCommandInProcess(['cluster', 'dev', ...args])
  expect(stderr).toMatch(message)
  expect(code).toBe(2)
})
