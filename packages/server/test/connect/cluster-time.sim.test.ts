import { setTimeout as sleep } from 'node:timers/promises'
import { clockMax } from 'synod/internal/machine'
import { expect, test } from 'vitest'
import { serveAtLevel2 } from '../../../../verify/old-level.ts'
import { connectAs, withJournal, type JournalCluster, type JournalMember } from '../fixtures/signed-journal.ts'

// Goal: under PBFT, commands see a recent time, even after the cluster was idle or its time was set far ahead.
// Method: simulated members of a journal, whose command `time` returns `context.now`.

function memberOf(cluster: JournalCluster, name: string): JournalMember {
  return cluster.members.get(name) as JournalMember
}

/** Returns how far the time of a signed command is behind its call, after the client has been idle this long. */
async function lagAfter(idleMs: number, prepare?: (cluster: JournalCluster) => void): Promise<number> {
  let lagMs = Number.NaN

  await withJournal('abcd', async (_, cluster) => {
    const { commands } = connectAs('alice')
    await commands.time()
    prepare?.(cluster)
    await sleep(idleMs)

    const calledAt = Date.now()
    lagMs = calledAt - (await commands.time())
  })
  return lagMs
}

test('a correct proposer gives a signed command a time that is at most a second old', async () => {
  expect(await lagAfter(2000)).toBeLessThanOrEqual(1000)
})

test('a faulty proposer cannot give a signed command the time at which the cluster became idle', async () => {
  // The client may choose any member as its proposer, so none of them waits for the time before it proposes.
  const proposeWithoutWaiting = (cluster: JournalCluster): void => {
    for (const member of cluster.members.values()) {
      const { timeRefresher } = member['replica']
      const isRecent = timeRefresher.isRecent.bind(timeRefresher)
      timeRefresher.isRecent = (moment: number, lagMaxMs: number) => lagMaxMs === 1000 || isRecent(moment, lagMaxMs)
    }
  }

  expect(await lagAfter(15_000, proposeWithoutWaiting)).toBeLessThanOrEqual(10_000)
})

test('the raise to level 3 corrects a time that a faulty member has set, without waiting for a command', async () => {
  const oldRelease = serveAtLevel2()
  await withJournal('', async (_, cluster) => {
    for (const name of 'abcd') cluster.start(name, 'abcd')
    await cluster.untilReady('abcd')
    const faulty = memberOf(cluster, 'd')
    const { state } = memberOf(cluster, 'a')['replica'].machine

    Object.assign(faulty['replica'].clock, { read: () => true, reading: clockMax })
    expect(await faulty.propose(['time'] as never)).toBe(clockMax)

    oldRelease.mockRestore()
    await memberOf(cluster, 'a').finalizeUpgrade()
    await sleep(1000)

    expect(Math.abs(Date.now() - state.clock)).toBeLessThan(2000)
  })
})
