import { expect, test } from 'vitest'
import { exitCodes } from '../../base/exit.ts'
import { freePorts } from '../../../test/fixtures/ports.ts'
import { runCommandInProcess, temporaryFolder } from '../../../test/fixtures/processes.ts'
import { startCluster } from '../../../test/fixtures/start/dev-cluster.ts'

// @module-tag slow
// Its quicker twin is lab/pbft/lying-member.sim.test.ts.

// Goal: the cluster serves despite a Byzantine member, and the journals convict only that member. Method: the adversary
// equivocates (signs contradictory messages) only while it is the primary. The order of primaries depends on the ports,
// so the test transfers leadership until there is proof.
//
// `startCluster` starts `synod cluster dev`.

/**
 * Checks that the audit of these data directories names only m2, and proves it with two messages that m2 has signed.
 * Exit code 1 means that the audit has found a Byzantine member.
 */
async function expectAuditToConvictM2(directories: readonly string[], idOfM2: string | undefined): Promise<void> {
  const text = await runCommandInProcess(['audit', ...directories])
  expect(text).toMatchObject({ code: 1, stderr: '' })
  // The proof is two messages with the same kind, sequence number and view, but with different digests.
  const firstMessage = String.raw`(?<first>(?<place>.+ for sequence number \d+ in view \d+): \w+)`
  const secondMessage = String.raw`(?<second>\k<place>: \w+)`
  const proof = new RegExp(`^m2 has signed both:\n  ${firstMessage}\n  ${secondMessage}\n$`)
  expect(text.stdout).toMatch(proof)
  const { first, second } = proof.exec(text.stdout)?.groups ?? {}
  expect(first).not.toBe(second)

  const json = await runCommandInProcess(['audit', '--json', ...directories])
  expect(json).toMatchObject({ code: 1, stderr: '' })
  // A signature is 96 bytes in base64.
  const signature: unknown = expect.stringMatching(/^[\w+/]{128}$/)
  const signed = [first, second].map((message) => ({ message, signature }))
  expect(JSON.parse(json.stdout)).toMatchObject({ liars: [{ member: 'm2', id: idOfM2, signed }] })
}

/** Finds a member's ID in the output of `member list`, by its peer port. */
function idAtPeerPort(memberList: string, peerPort: number): string | undefined {
  const [, id] = new RegExp(`([\\da-f]{8,}).*:${peerPort}\\b`).exec(memberList) ?? []
  return id?.padStart(16, '0')
}

test('an adversary is announced, the others keep serving puts, an audit identifies it, and its directory is refused', async () => {
  using folder = temporaryFolder()
  const port = await freePorts(8)
  const pbftFlags = ['--nodes', '4', '--engine', 'pbft']
  const cluster = await startCluster(folder.path, port, [...pbftFlags, '--adversary', 'm2=equivocate'])
  expect(cluster.stdout.match(/UNSAFE.*/g)).toEqual(['UNSAFE: m2 is Byzantine (equivocate)'])

  const honest = [1, 3, 4]
  const directories = honest.map((memberNumber) => `${folder.path}/m${memberNumber}`)
  // Each member takes two consecutive ports, of which the first is for clients.
  const clientPortOf = (memberNumber: number): number => port + 2 * (memberNumber - 1)
  const ask = async (memberNumber: number, ...args: string[]): ReturnType<typeof runCommandInProcess> =>
    runCommandInProcess([...args, '--command-timeout', '60s', '--endpoints', `127.0.0.1:${clientPortOf(memberNumber)}`])
  // A member may give up on a put that waits for a view change: then its outcome is unknown, and it is sent again.
  const put = async (memberNumber: number, value: string): Promise<void> => {
    let ended = await ask(memberNumber, 'put', `by/m${memberNumber}`, value)
    while (ended.code === exitCodes.unknown) ended = await ask(memberNumber, 'put', `by/m${memberNumber}`, value)
    expect(ended).toMatchObject({ code: 0 })
  }

  // Write and move the primary until the adversary has had its turn and left proof.
  for (;;) {
    for (const memberNumber of honest) await put(memberNumber, 'before')
    if ((await runCommandInProcess(['audit', ...directories])).stdout.includes('has signed both')) break
    const [, primary] = /primary (m\d)/.exec((await ask(1, 'status')).stdout) ?? []
    // Leadership can move only to the next primary in order, so try the other members until one is accepted.
    for (const name of ['m1', 'm3', 'm4', 'm2'].filter((other) => other !== primary)) {
      const { stderr } = await ask(1, 'move-leader', name)
      if (!stderr.includes('bad leader transferee')) break
    }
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

  // m2's name may be missing from the member list, because a Byzantine first primary never gets to publish it.
  const peerPortOfM2 = clientPortOf(2) + 1
  await expectAuditToConvictM2(directories, idAtPeerPort(members, peerPortOfM2))

  // The cluster cannot be started again, even without the adversary.
  const sameCluster = ['--base-port', String(port), '--data-dir', folder.path, ...pbftFlags]
  expect((await runCommandInProcess(['cluster', 'dev', ...sameCluster])).stderr).toContain('m2 has equivocated')
})
