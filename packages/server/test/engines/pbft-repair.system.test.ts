import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { present } from 'synod/internal/core'
import { useSmallPbftWindow } from '../../../../verify/small-pbft-window.ts'
import { key, startCluster } from '../fixtures/engines/engine-cluster.ts'
import { runCommandInProcess } from '../fixtures/processes.ts'
import type { RealCluster, RealMember } from '../fixtures/real-cluster.ts'

// A PBFT member whose journal is damaged is repaired by the others. The members are real, and numbered from 1.
// `cluster.ask(n, method, request)` calls etcd's API on member n, and a response with a `header` is a success.

/** Overwrites eight bytes in the stopped member's first journal segment, where this text first occurs. */
function damageJournalAt({ directory }: RealMember, text: string): void {
  const segments = readdirSync(directory).filter((name) => name.startsWith('journal-'))
  const journal = join(directory, present(segments.toSorted()[0], 'the member has a journal'))
  const bytes = readFileSync(journal)
  const offset = bytes.indexOf(text)
  writeFileSync(journal, bytes.fill(0xff, offset, offset + 8))
}

/** Checks that the member's health endpoint reports a repair in progress, and waits for its end. */
async function expectRepair(cluster: RealCluster, member: RealMember): Promise<void> {
  const repairStatus = async (): Promise<string> => (await fetch(`${member.url}/readyz/data_corruption`)).text()
  expect(await repairStatus()).toContain('being repaired')
  await cluster.until(async () => (await repairStatus()) === 'ok\n')
}

test('a PBFT member with a damaged journal is repaired, and votes again', async () => {
  useSmallPbftWindow()
  const cluster = await startCluster(4, { engine: 'pbft', snapshotCount: 32 })
  const puts = 40
  for (let i = 1; i <= puts; i++) await cluster.ask(1, 'KV/Put', { key, value: btoa(`number ${i}.`) })
  // This read waits until member 4 has all puts.
  await cluster.ask(4, 'KV/Range', { key })

  // Overwrite part of one record in member 4's journal. The record is newer than the snapshot, which is taken after
  // 32 entries, so the member needs it.
  const damaged = cluster.member(4)
  await damaged.stop()
  damageJournalAt(damaged, 'number 35.')

  await damaged.start()
  await expectRepair(cluster, damaged)

  // With member 2 down, every quorum needs the repaired member.
  await cluster.member(2).stop()
  await cluster.until(async () => 'header' in (await cluster.ask(4, 'KV/Put', { key: btoa('other') })))
  // A key's version counts its puts, so this shows that the member has lost none of them.
  expect(await cluster.ask(4, 'KV/Range', { key })).toMatchObject({ kvs: [{ version: String(puts) }] })

  // The repair has not rewritten the damaged record, so an audit of the journal still reports it.
  await damaged.stop()
  const audited = await runCommandInProcess([
    'audit',
    damaged.directory,
    '--signers-file',
    damaged.flags.signersFile ?? '',
  ])
  expect(audited).toMatchObject({ code: 0, stderr: expect.stringMatching(/ has records that cannot be read/) })
})

// A repair must reach peers whose addresses, and even names, the damaged disk does not know.
test('a damaged PBFT member finds its peers at the addresses in --initial-cluster', async () => {
  useSmallPbftWindow()
  const cluster = await startCluster(4, { engine: 'pbft', snapshotCount: 32 })
  await cluster.ask(1, 'KV/Put', { key, value: key })
  for (const member of cluster.members) await member.stop()

  // Damage the first record that has a member's name.
  const damaged = cluster.member(4)
  damageJournalAt(damaged, '"name":')

  // `plan` reserves new ports for a member. The addresses on disk are then wrong, and only the flag has the right ones.
  for (const member of cluster.members) await member.plan()
  const initialCluster = cluster.members.map(({ name, peerUrl }) => `${name}=${peerUrl}`).join(',')
  await Promise.all(
    cluster.members.map(async (member) =>
      member.start({
        ...member.flags,
        listenPeerUrls: member.peerUrl,
        initialCluster,
        initialClusterState: 'existing',
      }),
    ),
  )

  await expectRepair(cluster, damaged)
  expect(await cluster.ask(4, 'KV/Range', { key })).toMatchObject({ kvs: [{ value: key }] })
})
