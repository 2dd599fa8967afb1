import { generateKeyPairSync } from 'node:crypto'
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { describe, expect, onTestFinished, test } from 'vitest'
import { exitCodes } from '../../base/exit.ts'
import { freePorts, isFree } from '../../../test/fixtures/ports.ts'
import { main, run, Running, runHere, synod, temporaryFolder } from '../../../test/fixtures/processes.ts'
import type { RunOptions } from '../../../test/fixtures/processes.ts'

// Goal: the supervisor (the process of `synod cluster dev`) reports the truth about its members, whatever else uses
// their ports, and even if they are restarted by hand. Method: run the command, and kill, restart and replace members.
// Each member takes two ports, for clients and peers.
//
// `runHere` runs a `synod` command in this process, and returns its exit code and output. `run` does so in a process of
// its own. `synod` starts a process, and `said` waits until its output matches.

/** The last line that the supervisor prints once the cluster serves. */
const ready = /Ctrl-C stops the cluster/

/** The flags for journal segments of only 8 MiB. */
const smallSegments = ['--journal-segment-bytes', '8388608']

async function startCluster(
  path: string,
  port: number,
  flags: string[] = [],
  options: RunOptions = {},
): Promise<Running> {
  const cluster = synod(['cluster', 'dev', '--base-port', String(port), '--data-dir', path, ...flags], options)
  onTestFinished(async () => {
    // If the supervisor is killed, its members notice that their channel has closed.
    await cluster.kill()
    while (!(await isFree(port))) await sleep(20)
  })
  await cluster.said(ready)
  return cluster
}

/** The process IDs of m1, m2 and so on, from the table that the supervisor prints. */
function pids(cluster: Running): number[] {
  return [...cluster.stdout.matchAll(/pid (\d+)/g)].map(([, pid]) => Number(pid))
}

test('another cluster on the same ports is not mistaken for its own', async () => {
  using folder = temporaryFolder()
  const port = await freePorts(2)
  await startCluster(`${folder.path}/first`, port, ['--nodes', '1'])
  const flags = ['--nodes', '1', '--base-port', String(port), '--data-dir', `${folder.path}/second`]

  const { code, stdout } = await run(['cluster', 'dev', ...flags])

  expect(code).toBe(1)
  expect(stdout).toMatch(/m\d exited with code 1 before it was ready/)
  expect(stdout).toContain('To use other ports, run: synod cluster dev --base-port')
  expect(stdout).not.toMatch(ready)
})

test('it fails when all members have died', async () => {
  using folder = temporaryFolder()
  const port = await freePorts(4)
  const cluster = await startCluster(folder.path, port, ['--nodes', '2'])
  const [first = 0, second = 0] = pids(cluster)

  process.kill(first, 'SIGTERM')
  await cluster.said(/m1 exited with code 0: no majority is left/)
  process.kill(second, 'SIGKILL')

  const { code, stdout } = await cluster.ended()
  expect(code).toBe(1)
  expect(stdout).not.toContain('was removed')
  expect(stdout).toContain('no majority is left: 2 of 2 are needed')
})

test('it still finds the leader after authentication is enabled', async () => {
  using folder = temporaryFolder()
  const port = await freePorts(2)
  const cluster = await startCluster(folder.path, port, ['--nodes', '1', '--bcrypt-cost', '4'])
  for (const line of ['user add root:secret', 'user grant-role root root', 'auth enable']) {
    const flags = ['--endpoints', `127.0.0.1:${port}`, '--command-timeout', '60s']
    expect(await runHere([...line.split(' '), ...flags])).toMatchObject({ code: 0 })
  }

  const [pid = 0] = pids(cluster)
  process.kill(pid, 'SIGTERM')
  await cluster.ended()
  const again = await startCluster(folder.path, port, ['--nodes', '1'])

  expect(again.stdout).toMatch(/m1 .* leader\n/)
})

test('the printed command restarts a member, which then counts as running', async () => {
  using folder = temporaryFolder()
  const port = await freePorts(6)
  const cluster = await startCluster(`${folder.path}/it's here`, port)
  const [first = 0, second = 0, third = 0] = pids(cluster)
  const killAndRestart = async (name: string, pid: number): Promise<Running> => {
    process.kill(pid, 'SIGKILL')
    const report = new RegExp(`${name} was killed by SIGKILL: the others continue.*\\n +npx synod (start .*)\\n`)
    const [, command = ''] = await cluster.said(report)
    // Run it through a shell, which tests the quoting of the directory's name.
    const restarted = new Running('sh', ['-c', `exec '${process.execPath}' '${main}' ${command}`])
    onTestFinished(() => restarted.kill())
    await restarted.said(/serves clients on/)
    return restarted
  }

  const one = await killAndRestart('m1', first)
  const two = await killAndRestart('m2', second)
  const three = await killAndRestart('m3', third)

  // No child process is left, but the restarted members are, so the supervisor stays until they exit.
  for (const member of [one, two, three]) await member.kill()
  expect((await cluster.ended()).code).toBe(1)
})

test('for a member that has lost its disk, it prints the commands to replace it', async () => {
  using folder = temporaryFolder()
  const port = await freePorts(8)
  const first = await startCluster(folder.path, port)
  first.signal('SIGINT')
  expect((await first.ended()).code).toBe(0)
  rmSync(`${folder.path}/m3`, { recursive: true })

  const cluster = await startCluster(folder.path, port)
  expect(cluster.stdout).toMatch(/m3 has lost its disk and has exited: .*Remove it, and add another member/)
  expect(cluster.stdout).not.toContain('To start it')
  expect(cluster.stdout).toMatch(/m1 .*pid \d+[^]*m2 .*pid \d+/)
  expect(cluster.stdout).not.toMatch(/m3 .*pid/)

  // The printed commands remove the member, and add a replacement that can start.
  const [, remove = ''] = /npx synod (member remove .*)/.exec(cluster.stdout) ?? []
  const [, add = ''] = /npx synod (member add .*)/.exec(cluster.stdout) ?? []
  expect(await runHere(remove.split(' '))).toMatchObject({ code: 0 })
  const added = await runHere(add.split(' '))
  const [, start = ''] = /npx synod (start .*)/.exec(added.stdout) ?? []
  const replacement = synod([...start.replaceAll("'", '').split(' '), `--data-dir=${folder.path}/another`])
  onTestFinished(() => replacement.kill())

  await replacement.said(/serves clients on/)
})

describe('its settings', () => {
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
    const memberEnvironment = readFileSync(`/proc/${pids(cluster)[0]}/environ`, 'utf8')
    expect(memberEnvironment.includes('NODE_DISABLE_COMPILE_CACHE=1')).toBe(true)

    // The member enforces the limits from the environment: no learners, and no requests above 1,024 bytes.
    const learner = ['member', 'add', 'm2', '--learner', '--peer-urls', 'http://127.0.0.1:1']
    const added = await runHere([...learner, '--endpoints', `127.0.0.1:${port}`])
    expect(added.stderr).toContain('too many learner')
    const largePut = await runHere(['put', 'a', 'x'.repeat(5000), '--endpoints', `127.0.0.1:${port}`])
    expect(largePut.stderr).toContain('request is too large')

    // A restart with another size and other ports is refused.
    cluster.signal('SIGTERM')
    expect((await cluster.ended()).code).toBe(0)
    const other = await runHere(['cluster', 'dev', '--nodes', '3', '--base-port', '9', '--data-dir', folder.path])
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

    const refused = await runHere(['cluster', 'dev', '--data-dir', folder.path])

    expect(refused.stderr).toContain(`${file} has format version 2, but this release reads version 1`)
    expect(refused.code).toBe(1)
    expect(readFileSync(file, 'utf8')).toBe(newerFormat)
  })

  test('it keeps running and logging when its output is closed', async () => {
    using folder = temporaryFolder()
    const port = await freePorts(2)
    const cluster = synod(['cluster', 'dev', '--nodes', '1', '--base-port', String(port), '--data-dir', folder.path])
    onTestFinished(() => cluster.kill())
    await cluster.said(/starting 1 member/)

    cluster.child.stdout?.destroy()
    const log = `${folder.path}/cluster.log`
    while (!existsSync(log) || !ready.test(readFileSync(log, 'utf8'))) await sleep(20)

    expect((await runHere(['put', 'a', '1', '--endpoints', `127.0.0.1:${port}`])).code).toBe(0)
    cluster.signal('SIGTERM')
    expect(await cluster.ended()).toMatchObject({ code: 0, stderr: '' })
  })
})

test.each([
  [['--engine', 'pbft'], /needs at least four members to tolerate one Byzantine fault: add --nodes 4/],
  [['--data-dir=~/synod'], /--data-dir ~\/synod would create a directory named ~: write \/.*\/synod/],
  [['--adversary', 'm1=silent'], /--adversary needs --engine pbft/],
  [['--engine', 'pbft', '--nodes', '4', '--adversary', 'm5=silent'], /"m5=silent": the members are m1 to m4/],
  [['--engine', 'pbft', '--nodes', '4', '--adversary', 'm1=rude'], /"m1=rude": expected a member and an attack/],
])('%j is refused', async (args, message) => {
  const { code, stderr } = await runHere(['cluster', 'dev', ...args])
  expect(stderr).toMatch(message)
  expect(code).toBe(2)
})

test('with PBFT a second start finds its primary, names the engine, and refuses the directory of an equivocator', async () => {
  using folder = temporaryFolder()
  const path = `${folder.path}/dev`
  const port = await freePorts(8)
  const commonFlags = ['--nodes', '4', ...smallSegments]
  const refusal = async (...flags: string[]): Promise<string> =>
    (await runHere(['cluster', 'dev', '--base-port', String(port), '--data-dir', path, ...commonFlags, ...flags]))
      .stderr
  const startAndStop = async (...flags: string[]): Promise<Running> => {
    const cluster = await startCluster(path, port, [...commonFlags, '--engine', 'pbft', ...flags])
    cluster.signal('SIGINT')
    expect(await cluster.ended()).toMatchObject({ code: 0 })
    return cluster
  }

  const honest = await startAndStop()
  expect(honest.stdout).toMatch(/pid \d+ +primary\n/)
  // Without `--engine`, the command would use the default engine on a directory of PBFT.
  expect(await refusal()).toContain('with --engine pbft')

  // To equivocate is to sign contradictory messages. A directory in which a member has run that attack is refused.
  await startAndStop('--adversary', 'm2=equivocate')

  expect(await refusal('--engine', 'pbft')).toContain('m2 has equivocated')
})

test('with PBFT, the exported endpoints serve --agree and status, and the audit finds the keys', async () => {
  using folder = temporaryFolder()
  const path = `${folder.path}/dev`
  const flags = ['--nodes', '4', '--engine', 'pbft', ...smallSegments]
  const cluster = await startCluster(path, await freePorts(8), flags)
  const [, endpoints = ''] = await cluster.said(/export SYNOD_ENDPOINTS=(.+)\n/)
  const ask = async (...args: string[]): ReturnType<typeof runHere> => runHere([...args, '--endpoints', endpoints])

  // With `--agree`, the client believes only a result on which several members agree.
  expect((await ask('put', 'k', 'v', '--agree')).code).toBe(0)
  // The lease 1234 does not exist, so all members reject this write.
  expect((await ask('put', 'k', 'w', '--agree', '--lease', '1234')).code).toBe(1)
  const [lease = ''] = /[\da-f]{8,}/.exec((await ask('lease', 'grant', '600')).stdout) ?? []
  expect((await ask('lease', 'keep-alive', '--once', lease)).stdout).toContain('600')
  // The window is the range of sequence numbers that PBFT currently accepts. Its default size is 256.
  expect((await ask('status')).stdout).toMatch(/view \d+, primary m\d, window 1 to 256\n/)

  // When a member is killed, status lists it as missing.
  const [first = 0, ...others] = pids(cluster)
  process.kill(first, 'SIGKILL')
  // This works even if only one of the other members is asked.
  const last = endpoints.split(',').at(-1) ?? ''
  while (!(await runHere(['status', '--endpoints', last])).stdout.includes('\nmissing: m1\n')) await sleep(100)
  expect(JSON.parse((await runHere(['status', '--json', '--endpoints', last])).stdout)).toMatchObject({
    endpoints: [{ window: { first: 1, last: 256 } }],
    missing: ['m1'],
  })
  for (const pid of others) process.kill(pid, 'SIGKILL')
  await cluster.ended()

  // The audit searches journals for contradictory signed messages. It finds the public keys beside the directories.
  expect(await runHere(['audit', `${path}/m2`, `${path}/m3`])).toMatchObject({ code: 0, stderr: '' })

  // It exits with code 2 if the keys or the path are wrong. Code 1 would tell a script that a member is Byzantine.
  const foreign = generateKeyPairSync('ed25519').publicKey.export({ type: 'spki', format: 'der' }).toString('base64')
  writeFileSync(`${path}/certificates/members/m2/signers`, `m1 ${foreign}\n`)
  const refused = (text: string): object => ({ code: 2, stdout: '', stderr: expect.stringContaining(text) })
  expect(await runHere(['audit', `${path}/m2`])).toMatchObject(refused('no signature in these journals matches'))
  expect(await runHere(['audit', path])).toMatchObject(refused('is not a member’s data directory'))
  rmSync(`${path}/certificates`, { recursive: true })
  expect(await runHere(['audit', `${path}/m2`])).toMatchObject(refused('add --signers-file FILE'))
})

// Goal: the cluster serves despite a Byzantine member, and the journals convict only that member. Method: the adversary
// equivocates (signs contradictory messages) only while it is the primary. The order of primaries depends on the ports,
// so the test transfers leadership until there is proof.
test('an adversary is announced, the others keep serving puts, and an audit identifies it', async () => {
  using folder = temporaryFolder()
  const port = await freePorts(8)
  const flags = ['--nodes', '4', '--engine', 'pbft', '--adversary', 'm2=equivocate']
  const cluster = await startCluster(folder.path, port, flags)
  expect(cluster.stdout.match(/UNSAFE.*/g)).toEqual(['UNSAFE: m2 is Byzantine (equivocate)'])

  const honest = [1, 3, 4]
  const directories = honest.map((memberNumber) => `${folder.path}/m${memberNumber}`)
  const ask = async (memberNumber: number, ...args: string[]): ReturnType<typeof runHere> =>
    runHere([...args, '--command-timeout', '60s', '--endpoints', `127.0.0.1:${port + 2 * (memberNumber - 1)}`])
  // A member may give up on a put that waits for a view change: then its outcome is unknown, and it is sent again.
  const put = async (memberNumber: number, value: string): Promise<void> => {
    let ended = await ask(memberNumber, 'put', `by/m${memberNumber}`, value)
    while (ended.code === exitCodes.unknown) ended = await ask(memberNumber, 'put', `by/m${memberNumber}`, value)
    expect(ended).toMatchObject({ code: 0 })
  }

  // Write and move the primary until the adversary has had its turn and left proof.
  for (;;) {
    for (const memberNumber of honest) await put(memberNumber, 'before')
    if ((await runHere(['audit', ...directories])).stdout.includes('has signed both')) break
    const [, primary] = /primary (m\d)/.exec((await ask(1, 'status')).stdout) ?? []
    // Leadership can move only to the next primary in order, so try the other members until one is accepted.
    for (const name of ['m1', 'm3', 'm4', 'm2'].filter((other) => other !== primary))
      if (!(await ask(1, 'move-leader', name)).stderr.includes('bad leader transferee')) break
  }

  // The honest members still serve, and agree.
  for (const memberNumber of honest) await put(memberNumber, 'after')
  for (const memberNumber of honest)
    expect((await ask(memberNumber, 'get', 'by/', '--prefix')).stdout).toBe(
      'by/m1\nafter\nby/m3\nafter\nby/m4\nafter\n',
    )

  const { stdout: members } = await ask(1, 'member', 'list')
  cluster.signal('SIGINT')
  expect(await cluster.ended()).toMatchObject({ code: 0 })

  const text = await runHere(['audit', ...directories])
  expect(text).toMatchObject({ code: 1, stderr: '' })
  // The proof is two messages with the same kind, sequence number and view, but with different digests.
  const proof =
    /^m2 has signed both:\n {2}(?<first>(?<place>.+ for sequence number \d+ in view \d+): \w+)\n {2}(?<second>\k<place>: \w+)\n$/
  expect(text.stdout).toMatch(proof)
  const { first, second } = proof.exec(text.stdout)?.groups ?? {}
  expect(first).not.toBe(second)

  const json = await runHere(['audit', '--json', ...directories])
  expect(json).toMatchObject({ code: 1, stderr: '' })
  const signature: unknown = expect.stringMatching(/^[\w+/]{128}$/)
  // Find m2's ID in the member list by its peer port. Its name may be missing there, because a Byzantine first primary
  // never gets to publish it.
  const peerPortOfM2 = port + 3
  const [, id] = new RegExp(`([\\da-f]{8,}).*:${peerPortOfM2}\\b`).exec(members) ?? []
  const signed = [first, second].map((message) => ({ message, signature }))
  expect(JSON.parse(json.stdout)).toMatchObject({ liars: [{ member: 'm2', id: id?.padStart(16, '0'), signed }] })
})
