import { expect, onTestFinished, test } from 'vitest'
import { freePorts } from './fixtures/ports.ts'
import { synod, temporaryFolder } from './fixtures/processes.ts'
import type { Running } from './fixtures/processes.ts'

// Goal: the log of a leader that is stopped says whether another member took over. Method: members in processes.

/**
 * Starts two members, and returns their processes. The election timeout is long, so that a busy
 * machine does not cause another election.
 */
async function startMembers(): Promise<{ readonly leader: Running; readonly follower: Running }> {
  const folder = temporaryFolder()
  const port = await freePorts(4)
  const cluster = [0, 1].map((i) => `m${i}=http://127.0.0.1:${port + 2 * i + 1}`).join(',')
  const members = [0, 1].map((i) =>
    synod([
      'start',
      `--name=m${i}`,
      `--data-dir=${folder.path}/m${i}`,
      `--listen-client-urls=http://127.0.0.1:${port + 2 * i}`,
      `--initial-cluster=${cluster}`,
      '--election-timeout=3000',
    ]),
  )
  onTestFinished(async () => {
    await Promise.all(members.map(async (member) => member.kill()))
    folder[Symbol.dispose]()
  })
  await Promise.all(members.map(async (member) => member.said(/serves clients/)))

  /** The number of the leader that the member's log has named last. */
  const leaderOf = ({ stderr }: Running): string | undefined =>
    [...stderr.matchAll(/elected leader m(\d)/g)].at(-1)?.[1]
  const allNameOneLeader = (): boolean => {
    const named = new Set(members.map(leaderOf))
    return named.size === 1 && !named.has(undefined)
  }
  await expect.poll(allNameOneLeader).toBe(true)

  const leader = members.find((member, i) => leaderOf(member) === String(i))
  const follower = members.find((member) => member !== leader)
  if (leader === undefined || follower === undefined) throw new Error('no member leads')
  return { leader, follower }
}

test('a leader that is stopped logs that it has transferred leadership', async () => {
  const { leader } = await startMembers()

  leader.signal('SIGTERM')

  expect(await leader.ended()).toMatchObject({ code: 0, stderr: expect.stringContaining('transferred leadership') })
})

test('a leader that is stopped without a quorum warns that it has no successor', async () => {
  const { leader, follower } = await startMembers()
  await follower.kill()

  leader.signal('SIGTERM')

  expect(await leader.ended()).toMatchObject({ code: 0, stderr: expect.stringContaining('without a successor') })
})
