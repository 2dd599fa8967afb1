import { expect, onTestFinished, test } from 'vitest'
import { startCluster } from '../../../test/fixtures/engines/engine-cluster.ts'
import { freePorts } from '../../../test/fixtures/ports.ts'
import { main, runCommandInProcess, Running, temporaryFolder } from '../../../test/fixtures/processes.ts'
import type { Ended } from '../../../test/fixtures/processes.ts'

// Goal: the commands' output is enough to add, promote, move and remove members. Method: the first member runs in
// this process. The second one is started with the printed command, and its process exits when it is removed.
//
// `said` waits until the output of a process matches.

/** The command that the output of `member add` tells the user to run. */
function printedCommand({ stdout }: Ended): string {
  return /\n {2}(npx synod start .*)\n/.exec(stdout)?.[1] ?? ''
}

/** Runs a command that `synod` printed, as a shell reads it. */
function runPrinted(command: string, ...more: readonly string[]): Running {
  const program = `exec '${process.execPath}' '${main}'`
  const running = new Running('sh', ['-c', [command.replace(/^npx synod/, program), ...more].join(' ')])
  onTestFinished(() => running.kill())
  return running
}

test('a member is added with the printed command, promoted, made leader, and exits with 0 when it is removed', async () => {
  using folder = temporaryFolder()
  const cluster = await startCluster(1, { electionTimeout: 300, heartbeatInterval: 60 })
  const first = cluster.member(1)
  const port = await freePorts(3)
  const url = (offset: number): string => `http://127.0.0.1:${port + offset}`
  // The printed command picks the port after the peer port for clients.
  const urls = { unused: url(0), m2Peer: url(1), m2Client: url(2) }
  const ask = async (...args: readonly string[]): Promise<Ended> =>
    runCommandInProcess([...args, '--endpoints', first.url])
  const repeatUntilOutput = async (pattern: RegExp, ...args: readonly string[]): Promise<void> => {
    const output = async (): Promise<string> => {
      const { stdout, stderr } = await ask(...args)
      return stdout + stderr
    }
    await expect.poll(output, { interval: 100 }).toMatch(pattern)
  }
  expect((await ask('put', 'greeting', 'hello')).code).toBe(0)

  // Add a learner. It cannot be added twice, and cannot be promoted before it has started.
  const added = await ask('member', 'add', 'm2', '--peer-urls', urls.m2Peer, '--learner')
  expect(added.stderr + added.stdout).toMatch(/^member [0-9a-f]{16} is added to cluster [0-9a-f]{16}, as a learner/)
  const again = await ask('member', 'add', 'm2', '--peer-urls', urls.m2Peer)
  expect(again).toMatchObject({
    code: 1,
    stderr: expect.stringMatching(/Peer URLs already exists \(.* is the address of/),
  })
  const [, learnerId = ''] = added.stdout.split(' ')
  const early = await ask('member', 'promote', learnerId)
  expect(early).toMatchObject({ code: 1, stderr: expect.stringContaining('in sync with leader') })

  // Start it with the printed command, and promote it.
  const command = printedCommand(added)
  const start = (): Running =>
    runPrinted(command, `--data-dir=${folder.path}/m2`, '--election-timeout=300', '--heartbeat-interval=60')
  const second = start()
  await second.said(/serves clients on/)
  await repeatUntilOutput(/m2 +learner/, 'member', 'list')
  await repeatUntilOutput(/\(m2\) is a voter/, 'member', 'promote', 'm2')
  await repeatUntilOutput(/m2 +voter/, 'member', 'list')

  // Make it the leader.
  expect(await ask('move-leader', 'm2')).toMatchObject({
    code: 0,
    stdout: expect.stringMatching(/\(m2\) is the leader\n$/),
  })
  const status = await ask('status', '--cluster', '--json')
  expect(JSON.parse(status.stdout)).toMatchObject({
    endpoints: expect.arrayContaining([expect.objectContaining({ name: 'm2', leads: true, isLearner: false })]),
  })

  // Commands find members by their names.
  expect(await ask('member', 'update', 'm3', '--peer-urls', urls.m2Client)).toMatchObject({
    code: 1,
    stderr: expect.stringMatching(/there is no member m3: the members are .*\(m[12]\), .*\(m[12]\)/),
  })
  expect((await ask('member', 'update', 'm1', '--peer-urls', first.peerUrl)).code).toBe(0)
  const taken = await ask('member', 'add', 'm2', '--peer-urls', urls.unused)
  expect(taken).toMatchObject({ code: 1, stderr: expect.stringContaining('a member named m2 already exists') })

  // Remove it. Its process exits, and exits again if it is restarted.
  expect(await ask('member', 'remove', 'm2', '--json')).toMatchObject({ code: 0 })
  const ended = await second.ended()
  expect(ended.stderr).toMatch(/member [0-9a-f]{16} was removed from the cluster .*data directory may be deleted/)
  expect(ended.code).toBe(0)
  const restarted = await start().ended()
  expect(restarted).toMatchObject({ code: 0, stderr: expect.stringContaining('was removed from the cluster') })

  // A member that is added again has a new identity, so it cannot use its old directory.
  expect((await ask('member', 'add', 'm2', '--peer-urls', urls.m2Peer)).code).toBe(0)
  expect(await start().ended()).toMatchObject({
    code: 1,
    stderr: expect.stringMatching(/removed from the cluster, and member [0-9a-f]{16} was added at .* since: move the/),
  })

  // m1 still serves the key that was written at the beginning.
  await repeatUntilOutput(/hello/, 'get', 'greeting')
})

test('the start command is printed before the member votes, even with --strict-add', async () => {
  using folder = temporaryFolder()
  const cluster = await startCluster(1, { strictAdd: true })
  const port = await freePorts(2)
  // The printed command picks the port after the peer port for clients.
  const urls = { m2Peer: `http://127.0.0.1:${port}`, m2Client: `http://127.0.0.1:${port + 1}` }

  const endpoints = `--endpoints=${cluster.member(1).url}`
  const added = await runCommandInProcess(['member', 'add', 'm2', '--peer-urls', urls.m2Peer, endpoints])
  expect(added).toMatchObject({
    code: 0,
    stdout: expect.stringContaining(`This example serves clients at ${urls.m2Client}`),
  })

  const second = runPrinted(printedCommand(added), `--data-dir=${folder.path}/m2`)
  await second.said(/serves clients on/)
  const list = async (): Promise<string> =>
    (await runCommandInProcess(['member', 'list', '--endpoints', urls.m2Client])).stdout
  await expect.poll(list, { interval: 100 }).toMatch(/m2 +voter/)
})

test.each([
  ['add', 'm3'],
  ['update', 'm1'],
])('member %s refuses an address without a scheme if a member uses TLS', async (command, name) => {
  const cluster = await startCluster(1, { electionTimeout: 300, heartbeatInterval: 60 })
  const endpoints = `--endpoints=${cluster.member(1).url}`
  const port = await freePorts(2)
  await runCommandInProcess(['member', 'add', 'm2', '--learner', `--peer-urls=https://127.0.0.1:${port}`, endpoints])
  const bare = `127.0.0.1:${port + 1}`

  const ended = await runCommandInProcess(['member', command, name, `--peer-urls=${bare}`, endpoints])

  expect(ended).toMatchObject({ code: 2, stderr: expect.stringContaining(`needs its scheme, as in https://${bare}`) })
  expect((await runCommandInProcess(['member', 'list', endpoints])).stdout).not.toContain(bare)
})

test('member update refuses an address to which no member can connect', async () => {
  const cluster = await startCluster(1, { electionTimeout: 300, heartbeatInterval: 60 })
  const { url, peerUrl } = cluster.member(1)
  const wildcard = peerUrl.replace('127.0.0.1', '0.0.0.0')

  const ended = await runCommandInProcess(['member', 'update', 'm1', '--peer-urls', wildcard, '--endpoints', url])

  expect(ended).toMatchObject({ code: 2, stderr: expect.stringContaining('that the other members can connect to') })
})
